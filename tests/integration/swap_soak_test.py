"""Swaps a log every second while its leader is killed, every second time just as a swap begins.

usage: swap_soak_test.py VLOG SECONDS
"""

import json
import subprocess
import sys


def faults(result):
    """A swap whose new leader dies is withdrawn. Nothing else may fail."""
    verdict = result["verdict"]
    for name in ("lost", "twice", "reordered", "foreign", "failed", "unknown", "violations", "low_tails"):
        if verdict.get(name) != 0:
            yield f"{name}: {verdict.get(name, 'not checked')}"
    events = sorted((event for event in result["events"] if event["kind"] != "segment"), key=lambda event: event["at_ms"])
    if not verdict["acked"] or not {"swap", "kill"} <= {event["kind"] for event in events}:
        yield "the run lacks appends, swaps or kills"
    for index, event in enumerate(events):
        error = event.get("error")
        killed = [other.get("node") for other in events[max(index - 1, 0):index + 2] if other["kind"] == "kill"]
        if error and not (error.startswith("the reconfiguration was cancelled")
                          and any(f"node {n}" in error for n in killed)):
            yield f"{event['kind']} at {event['at_ms']} ms: {error}"


def main(vlog, seconds):
    done = subprocess.run([vlog, "bench", "--time", seconds + "s", "--json", "-",
                           "--at", "every 1s swap to raft paxos sequencer",
                           "--at", "every 20500ms kill leader for 3s"], stdout=subprocess.PIPE, check=False)
    result = json.loads(done.stdout)
    swaps = [event for event in result["events"] if event["kind"] == "swap"]
    failed = sum("error" in swap for swap in swaps)
    print(f"{result['verdict']['acked']} records and {len(swaps)} swaps, of which {failed} failed")
    found = list(faults(result))
    if done.returncode != (1 if failed else 0):
        found.append(f"vlog bench exited with status {done.returncode}")
    return "\n".join(found) or 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
