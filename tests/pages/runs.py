"""Made-up runs in the format of `vlog bench --json` (docs/reference/results.md)."""

from typing import Any

Run = dict[str, Any]
KINDS = ("sequencer", "paxos", "raft")
LATENCIES = [[80, 40], [88, 400], [96, 50], [104, 9], [112, 1]]


def swap(source: str, target: str, at: float, pause: float | None) -> Run:
    """A swap whose acknowledgements come a millisecond apart, but for its pause."""
    event: Run = {"kind": "swap", "from": source, "to": target, "at_ms": at, "call_ms": 12.5,
                  "gap_ms": pause, "gap_at_ms": at + 3, "seal_at_ms": at + 2}
    event["parts_ms"] = {"plan": 1, "prepare": 1, "seal": 2, "write_chain": 1.5, "first_append": 4}
    times = [at + step for step in range(-50, 3)] + [at + 3 + (pause or 0) + i for i in range(50)]
    event["acks"] = [[time, 2 + i % 7] for i, time in enumerate(times)]
    return event


def make_run(events: list[Run], seconds: float = 10, rate: int = 1000, **more: Any) -> Run:
    """A run that lost nothing; `more` replaces fields or adds some."""
    length = seconds * 1000
    swaps = [event for event in events if event["kind"] == "swap"]
    kinds = [event["from"] for event in swaps[:1]] + [event["to"] for event in swaps]
    edges = [0.0] + [event["at_ms"] for event in swaps] + [length]
    segments = [{"index": i, "base": i * 100, "end": i * 100 + 100, "kind": kind, "leader": i % 3 + 1,
                 "from_ms": edges[i], "to_ms": edges[i + 1]} for i, kind in enumerate(kinds)]
    run: Run = {
        "format": "vlog-bench/1", "title": "made up", "buckets_per_octave": 8,
        "command": "vlog bench --time 10s", "version": "0.1.1", "machine": {"cores": 2},
        "setup": {"nodes": 3, "writers": 4, "loop": "open", "rate": rate, "seconds": seconds},
        "verdict": {"acked": int(seconds * rate), "read": int(seconds * rate), "lost": 0, "twice": 0},
        "generator_late_ms": [0.1, 0.4, 2], "duration_ms": length, "tick_ms": 10,
        "acked": [rate // 100] * int(seconds * 100), "latency_tick_ms": 100,
        "latency": [LATENCIES] * int(seconds * 10), "segments": segments, "events": events,
        "kinds": {kind: LATENCIES for kind in sorted(set(kinds))}}
    return {**run, **more}


def many_swaps(number: int, seconds: float = 60) -> Run:
    """Through all ordered pairs of kinds, again and again, with pauses from 5 to 205 ms."""
    cycle = [KINDS[i] for i in (0, 1, 0, 2, 1, 2)]
    step = seconds * 1000 / (number + 1)
    events = [swap(cycle[i % 6], cycle[(i + 1) % 6], step * (i + 1), 5 + (i * 73) % 200)
              for i in range(number)]
    return make_run(events, seconds)


def pauses(values: list[float], **more: Any) -> Run:
    """A swap from paxos to raft for each pause."""
    return make_run([swap("paxos", "raft", 100 + 150 * i, value) for i, value in enumerate(values)],
                    **more)
