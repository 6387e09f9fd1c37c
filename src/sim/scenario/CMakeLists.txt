# What happens in a run, as text and as values; pure. (vlog_scenario is the tests' library of worlds.)
vlog_library(scenario_text
  SOURCES agenda.cc check.cc choices.cc draw.cc event.cc expectations.cc line_reader.cc lines.cc parse.cc
          print_events.cc read_events.cc scenario.cc scenario_reader.cc service.cc settings.cc values.cc
  DEPS vlog_base)
vlog_cold(vlog_scenario_text)
