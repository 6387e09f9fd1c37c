"""What bench/page measures, and the tables that it makes of the figures."""

CONSENSUS = ["sequencer", "raft", "paxos"]
KINDS = [*CONSENSUS, "ledger", "isr", "striped"]
GROUPS = [*("cluster-" + name for name in "writers floor tls scrub members swaps reading conditional consumers memory idle "
            "speed kinds variants degraded readers audience pairs moves kill pause".split()),
          *"latency virtualization startup replicas images swaps rocksdb many reading bandwidth".split(),
          *"python flows kv gateway engines".split()]
REPLACEMENTS = [(kind, gb, logs) for kind, gb in (("sequencer", 5), ("sequencer", 0.5), ("raft", 0.5), ("paxos", 0.5))
                for logs in (1, 1000)]
COMMANDS = {
    **{group: f"bench/run --quick --only {group}" for group in GROUPS},
    "machines": "bench/machines --rounds 5 --seconds 2",
    **{f"archive-{part}": f"bench/archive --quick --only {part}" for part in ("bulk", "latency")},
    **{f"overload-{part}": f"bench/overload --quick --only {part} --kind sequencer --kind raft --kind paxos"
       + " --plot overload.svg" * (part == "goodput") for part in ("goodput", "disk-goodput", "cpu-goodput", "disks", "firewall")},
    "overload-link": "bench/overload --only link --kind sequencer",
    **{f"scale-{kind}": f"bench/scale --kind {kind} --idle {60 * (kind == 'sequencer')}" for kind in KINDS},
    "scale-nine": "bench/scale --nodes 9 --logs 1000 --idle 0",
    **{f"replace-{kind}-{gb}-{logs}": f"bench/replace --kind {kind} --gb {gb} --logs {logs}" for kind, gb, logs in REPLACEMENTS},
    **{f"database-{gb}": f"bench/database --gb {gb}" for gb in (0.2, 2)},
}
