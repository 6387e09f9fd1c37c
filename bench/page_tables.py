"""What bench/page measures, and the tables that it makes of the figures."""

import re
from collections.abc import Callable
from statistics import median
from typing import Any

CONSENSUS = ["sequencer", "raft", "paxos"]
KINDS = [*CONSENSUS, "ledger", "isr", "striped"]
EMBEDDED = "latency virtualization startup replicas images swaps rocksdb many reading bandwidth".split()
GROUPS = [*("cluster-" + name for name in "writers floor tls scrub members service swaps reading conditional consumers "
            "memory idle speed kinds variants degraded readers audience pairs moves kill pause".split()),
          *EMBEDDED, *"python flows kv gateway engines".split()]
REPLACEMENTS = [(kind, gb, logs) for kind, gb in (("sequencer", 5), ("sequencer", 0.5), ("raft", 0.5), ("paxos", 0.5))
                for logs in (1, 1000)]
# The machine's speed drifts, so the three series of this comparison run at the start, in the middle and at the end.
MACHINES = "bench/machines --rounds 5 --seconds 2"
SERIES = {"machines": ["machines", "machines-2", "machines-3"]}
COMMANDS = {
    "machines": MACHINES,
    **{group: f"bench/run --quick --only {group}" for group in GROUPS},
    "machines-2": MACHINES,
    "machines-idle": "bench/machines --idle 1000 --seconds 5",
    **{f"archive-{part}": f"bench/archive --quick --only {part}" for part in ("bulk", "latency")},
    **{f"overload-{part}": f"bench/overload --quick --only {part} --kind sequencer --kind raft --kind paxos"
       + " --plot overload.svg" * (part == "goodput") for part in ("goodput", "disk-goodput", "cpu-goodput", "disks", "firewall")},
    "overload-link": "bench/overload --only link --kind sequencer",
    **{f"scale-{kind}": f"bench/scale --kind {kind} --idle {60 * (kind == 'sequencer')}" for kind in KINDS},
    **{f"busy-{part}": f"bench/busy --only {part}" for part in ("logs", "nats")},
    "scale-nine": "bench/scale --nodes 9 --logs 1000 --idle 0",
    **{f"replace-{kind}-{gb}-{logs}": f"bench/replace --kind {kind} --gb {gb} --logs {logs}" for kind, gb, logs in REPLACEMENTS},
    **{f"database-{gb}": f"bench/database --gb {gb}" for gb in (0.2, 2)},
    "machines-3": MACHINES,
}
# A change of these files outdates only the measurements that list them. The embedded groups are one program.
OWN_FILES = {name: {command.split()[0], f"bench/{name}", f"bench/scenarios/{name}.vlog",
                    *(f"bench/{group}.cc" for group in EMBEDDED if name in EMBEDDED)} for name, command in COMMANDS.items()}

# A cell names a figure as <MEASUREMENT:FIGURE:FIELD>. The field is "value", "reference" or "ratio".
# The field "higher" or "lower" says which ratio is better, and gives the standing.
# A measurement with several series gives the range of their ratios, and the median for all other fields.
CELL = re.compile(r"<([^:<>]+):([^:<>]+):(\w+)>")
ONE, MANY, LARGE = "100 B, 1 outstanding", "100 B, 1024 outstanding", "1 KiB, 1024 outstanding"
LOG_EACH = "cluster-writers:cluster, 64 writers with a log each, 64 outstanding, 100 B"


def compared(figure: str) -> str:
    return f"<{figure}:value> | <{figure}:reference> | <{figure}:ratio>"


def against(label: str, figure: str, reference: str) -> str:
    """A row that names its group and its reference."""
    return f"{label} (`{figure.partition(':')[0]}`) | <{figure}:value> | {reference} | <{figure}:ratio>"


def beside_etcd(label: str, rate: str, latency: str) -> str:
    return f"{label} | {compared(rate)} | <{latency}:value> | <{latency}:reference>"


def by_type(cell: str) -> str:
    return " | ".join(cell.replace("KIND", kind) for kind in CONSENSUS)


AGAINST = "Measurement | Result | Reference | Ratio"
TABLES = {
    "headlines": [
        "Measurement | VirtualLog | Relative | Standing",
        *(f"{label} | <{figure}:value> | <{figure}:ratio> times {other}'s | <{figure}:{better}>" for label, figure, other, better in (
            ("Appends of one writer, 1,024 in flight", f"cluster-speed:{MANY}, append rate", "etcd", "higher"),
            ("Appends of 64 writers that share a client, one in flight each", "cluster-writers:default, append rate", "etcd", "higher"),
            ("Appends of 64 writers with a client each", "cluster-writers:own, append rate", "etcd", "higher"),
            ("Delivery latency of 64 readers, at 200 records a second", "cluster-readers:delivery p50", "etcd", "lower"),
            ("Delivery latency of 1,000 readers, at one record a second", "cluster-audience:delivery p50", "etcd", "lower"),
            ("Commands of a state machine, 1,024 in flight", "machines:pipelined rate", "libraft", "higher"),
            ("Commands of 4 KiB, 1,024 in flight", "machines:large rate", "libraft", "higher"),
            ("Commands of 64 threads", "machines:threads rate", "libraft", "higher"),
            ("Latency of one command at a time", "machines:single p50", "libraft", "lower"),
            ("CPU time per command, at 20 commands a second", "machines:quiet CPU", "libraft", "lower")))],
    "headline-stalls": [
        "Median write stall | " + by_type("`KIND`"),
        *(f"{label} | " + by_type(f"<cluster-{group}:KIND:value>") for label, group in (
            ("Planned swap", "pairs"), ("Failover from a killed leader", "kill"), ("Failover from an unresponsive leader", "pause")))],
    "etcd": [
        "Load | Appends | etcd | Ratio | Median latency | etcd",
        *(beside_etcd(label, f"cluster-{load}, append rate", f"cluster-{load}, append p50") for label, load in (
            ("1 in flight", f"speed:{ONE}"), ("64 in flight", "speed:100 B, 64 outstanding"), ("1,024 in flight", f"speed:{MANY}"),
            ("The same, 1 KiB records", f"speed:{LARGE}"), ("64 writers, 1 in flight each", "writers:default"),
            ("The same, a connection each", "writers:own"))),
        beside_etcd("The same, one connection and a log each", LOG_EACH, LOG_EACH + ", p50")],
    "floor": [
        "Load | Appends | Baseline | Ratio",
        *(f"{label} | " + compared(f"cluster-floor:cluster, {load} outstanding, 100 B") for label, load in (
            ("1 in flight", "1"), ("64 writers, 1 in flight each", "64 writers, 64"), ("1,024 in flight, in growing files", "1,024"),
            ("1,024 in flight, in reused files", "trimmed, 1,024")))],
    "types": [
        "Configuration | 1 in flight | 1,024 in flight | The same, 1 KiB records",
        *(f"{label} | " + " | ".join(f"<cluster-{group}:{load}, {kind}, append rate:ratio>" for load in (ONE, MANY, LARGE))
          for label, group, kind in (("`raft`", "kinds", "raft"), ("`paxos`", "kinds", "paxos"), ("`ledger`", "variants", "ledger"),
                                     ("`isr` on two replicas", "variants", "isr, on 1 2"), ("`striped`", "variants", "striped"))),
        "`sequencer` with TLS | " + " | ".join(f"<cluster-tls:cluster, certificates, {count} outstanding, {size} B:ratio>"
                                               for count, size in (("1", 100), ("1,024", 100), ("1,024", 1024)))],
    "conditions": [
        AGAINST,
        against("CPU time of a 1 KiB record with TLS", "cluster-tls:cluster, certificates, 1,024 outstanding, 1024 B, CPU a record", "Plaintext"),
        against("Conditional appends", "cluster-conditional:sequencer, conditional, 1024 in flight", "Plain appends"),
        against("Appends while all nodes scrub", "cluster-scrub:cluster, appends while all nodes scrub", "No scrub"),
        against("Appends with a dead follower", "cluster-degraded:1ms kill 3, append rate", "No fault"),
        against("Appends with a follower that is frozen 80% of the time", "cluster-degraded:every 100ms pause 3 for 80ms, append rate", "No fault")],
    "libraft": [
        "Load | Measure | VirtualLog | libraft | Ratio",
        *(f"{label} | " + compared("machines:" + figure) for label, figure in (
            ("100 B, 1,024 in flight | Commands", "pipelined rate"), ("The same | p99 latency", "pipelined p99"),
            ("100 B, 64 threads | Commands", "threads rate"), ("4 KiB, 1,024 in flight | Commands", "large rate"),
            ("100 B, one in flight | Median latency", "single p50"), ("20 commands a second | Median latency", "quiet p50"),
            ("The same | CPU time of all members, per command", "quiet CPU")))],
    "idle-machines": [
        "Threads of a member | Its wake-ups | CPU time of all three, of one core",
        " | ".join(f"<machines-idle:{name}:value>" for name in ("threads of a member", "wake-ups of a member", "CPU of all members"))],
    "readers": [
        "Load | Median delivery | etcd | Ratio | Nodes' CPU, of a core | etcd | Ratio",
        *(f"{label} | {compared(group + ':delivery p50')} | {compared(group + ':CPU')}" for label, group in (
            ("64 readers, 200 records/s", "cluster-readers"), ("1,000 readers, 1 record/s", "cluster-audience")))],
    "backlog": [
        AGAINST,
        against("A reader", "cluster-reading:cluster, read 100 B records", "The same bytes through a socket"),
        against("A consumer with batches of 1,000", "cluster-consumers:consumer, batches of 1,000", "A reader in that run"),
        against("The same with an output log", "cluster-consumers:consumer, log to log, batches of 1,000", "Appends")],
    "stalls": [
        "Median write stall (and the longest) | " + by_type("`KIND`"),
        *(f"{label} (`{group}`) | " + by_type(f"<{group}:KIND:value> (<{group}:KIND, longest:value>)") for label, group in (
            ("Planned swap from this type", "cluster-pairs"), ("Killed leader", "cluster-kill"), ("Frozen leader", "cluster-pause"))),
        "Planned change of the leader (`cluster-moves`) | <cluster-moves:sequencer:value> (<cluster-moves:sequencer, longest:value>) | |"],
    "chains": [
        "Cost | 2,000 swaps | 200 swaps | Ratio",
        *(f"{label} | " + compared(figure + ", 2000 swaps without a trim") for label, figure in (
            ("An append and a swap, on average so far", "cluster-swaps:cluster, a swap"), ("Memory of a node", "cluster-swaps:cluster, memory of a node"),
            ("Disk space of a node", "cluster-swaps:cluster, disk of a node"), ("Opening a log in a directory", "swaps:start-up")))],
    "overload": [
        "Bottleneck | " + by_type("`KIND`"),
        *(f"{label} | " + by_type(f"<overload-{part}:KIND goodput:value>, <overload-{part}:KIND afterwards:value>") for label, part in (
            ("One 100 Mbit/s link", "goodput"), ("Disks of 8 MB/s", "disk-goodput"), ("5% of the CPU time", "cpu-goodput")))],
    "extremes": [
        "Condition | Measurement | Result",
        "One 2 Mbit/s link (only `sequencer`) | An append of 1 MiB | <overload-link:append:value>",
        "Fsyncs of 2 s | An append of 1 MiB | <overload-disks:append:value>",
        "The same | A swap and an append | <overload-disks:swap:value>",
        "The leader drops new connections | A new client's append | <overload-firewall:append:value>",
        "Clients flood a sequencer whose followers are frozen (`cluster-memory`) | Its peak memory"
        " | <cluster-memory:cluster, overload, most memory of the sequencer:value>"],
    "busy": [
        "Type | Logs | Appends | Median latency | Reading them in turn",
        *(f"`{kind}` | {logs:,} | " + " | ".join(f"<busy-logs:{kind}, {logs} logs, {figure}:value>" for figure in ("appends", "p50", "reads"))
          for kind in CONSENSUS for logs in (100, 1000))],
    "nats": [
        "Load | VirtualLog | NATS JetStream | Ratio",
        *(f"{label} | " + compared("busy-nats:" + figure) for label, figure in (
            ("One append in flight", "1 in flight, appends"), ("Reading those records", "1 in flight, reads"),
            ("1,024 appends in flight", "1024 in flight, appends"), ("Reading those records", "1024 in flight, reads")))],
    "scale": [
        "Type | One node killed: ten logs | All logs | All nodes restarted: ten logs | All logs | Requests per log | Peak memory per node",
        *(f"`{kind}` | " + " | ".join(f"<scale-{kind}:{figure}:value>" for figure in (
            "one node killed, few", "one node killed, all", *("all restarted, " + each for each in ("few", "all", "requests", "memory"))))
          for kind in KINDS)],
    "idle": [
        "Measurement, with `sequencer` | Result",
        "CPU time of the busiest node's event loop a minute after the use of 10,000 logs | <scale-sequencer:idle:value> of a core",
        "CPU time of a node with 300 idle logs (`cluster-idle`) | <cluster-idle:cluster, 300 idle logs, CPU of a node:value>",
        "The same without logs | <cluster-idle:cluster, 300 idle logs, CPU of a node:reference>",
        "Logs that the busiest of nine nodes leads, of 1,000 | <scale-nine:leaders:value> times the average"],
    "replace": [
        "Type | Data | Logs | `replace-disk` | `rehome` (ratio) | `remove` (ratio) | Peak memory per node | Append p99",
        *(f"`{kind}` | {gb} GB | {logs:,} | <RUN:replace-disk:value> | <RUN:rehome:value> (<RUN:rehome:ratio>)"
          " | <RUN:remove:value> (<RUN:remove:ratio>) | <RUN:memory:value> | <RUN:p99:value>".replace("RUN", f"replace-{kind}-{gb}-{logs}")
          for kind, gb, logs in REPLACEMENTS)],
    "database": [
        "Measurement | 0.2 GB | 2 GB",
        *(f"{label} | <database-0.2:{figure}:value> | <database-2:{figure}:value>" for label, figure in (
            ("Import, until all three serve", "import"), ("A snapshot (the slower of two)", "snapshot"),
            ("The integrity check alone, which a snapshot includes", "integrity check"),
            ("Write p99 without a snapshot", "no snapshot, p99"), ("Write p99 during a snapshot", "snapshot, p99"),
            ("The slowest write during a snapshot", "snapshot, longest"), ("A restart, which loads no snapshot", "restart"),
            ("A new replica", "new replica"), ("A returning replica", "returning replica"),
            ("Bytes that either receives, relative to the database", "received"),
            ("Peak size of the files during a load, relative to the database", "load disk"), ("Peak memory of a member", "memory"),
            ("A node's directory with three snapshots and few commands", "disk")))],
    "members": [
        "Caller | Proposal | Linearizable read | Proposals, 64 threads | Reads, 64 threads",
        *(f"{label} | " + " | ".join(f"<cluster-members:{call} on the leader, {load}:{field}>"
                                     for load in ("1 thread, p50", "64 threads") for call in ("proposals", "reads"))
          for label, field in (("On the leader", "value"), ("On a follower", "reference")))],
    "service": [
        AGAINST,
        against("CPU time of a command", "cluster-service:CPU time of a command, 128 clients", "Four blocking threads"),
        against("Commands", "cluster-service:commands, 128 clients", "The same")],
    "directory": [
        AGAINST,
        against("One append, coroutine", "latency:one outstanding, 100 B, coroutine", "The baseline"),
        against("One append, blocking", "latency:one outstanding, 100 B, blocking facade", "The baseline"),
        against("64 appends in flight", "rocksdb:64 outstanding, 100 B, against RocksDB's WAL", "RocksDB's fsynced writes from 64 threads"),
        against("1,024 appends in flight", "virtualization:virtualization, 1024 outstanding, 100 B", "The loglet without a chain"),
        against("16,384 appends in flight, callbacks", "many:16,384 outstanding, 100 B, callbacks", "The baseline"),
        against("The same, coroutines", "many:16,384 outstanding, 100 B, coroutines", "The baseline"),
        against("4 KiB records in reused files", "bandwidth:4 KiB over 0.75 GiB, recycled segments", "The baseline"),
        against("Reading from the page cache", "reading:read 100 B records", "`read` of the same files"),
        against("1,024 commands in flight", "replicas:1,024 commands outstanding, 100 B", "Appends"),
        against("p99 of commands during a 64 MiB snapshot", "images:p99 of 16 outstanding while an image of 64 MiB is made", "No snapshot"),
        against("Opening 2 million records", "startup:start-up, 2 M records, closed", "1,000 records"),
        against("The same after a crash", "startup:start-up, 2 M records, after kill -9", "1,000 records")],
    "python": [
        "Append | Read | Consume | Consume with an output log | Consume from NATS",
        " | ".join(f"<python:{figure}:value>" for figure in ("append_all", "read", "consume", "consume, log to log", "consume from NATS"))],
    "flows": [
        "Concurrent runs | Runs | Median latency | CPU time per run",
        *(f"{count} | " + " | ".join(f"<flows:Workflows, {count}, {figure}:value>" for figure in ("rate", "p50", "CPU")) for count in (1, 16))],
    "kv": [
        "Command | Compared with | `vlog-kv` | Reference | Ratio",
        *(f"{label} | " + compared("kv:" + figure) for label, figure in (
            ("`SET` | Redis alone", "set / redis set"), ("`SET` | etcd", "set / etcd 50"),
            ("`SET` from Python | Redis with a replica and `WAIT 1`", "set, awaited / redis set, awaited"),
            ("`SET` in pipelines of 16 | etcd", "set 16 / etcd 800"), ("`GET`, linearizable | Redis alone", "get / redis get"),
            ("`GET` after `READONLY`, one key, from Python | Redis alone", "readonly / redis readonly"), ("Latency of one client's `SET` | Redis alone", "one set / redis one set"),
            ("The same from Python | Redis with a replica and `WAIT 1`", "one set, awaited / redis one set, awaited")))],
    "gateway": [
        "Appends | etcd's JSON gateway | Ratio | Peak memory with followers",
        compared("gateway:appends over 64 connections") + " | <gateway:followers:value>"],
    "engines": [
        "Engine | One append (ratio) | 1,024 in flight (ratio) | Stall of a swap to nodes",
        *(f"{label} | " + "".join(f"<engines:{engine}, {load}:value> (<engines:{engine}, {load}:ratio>) | "
                                  for load in ("1 in flight, p50", "1,024 in flight")) + f"<engines:{engine}, swap to sequencer:value>"
          for label, engine in (("etcd", "etcd"), ("ZooKeeper, newly started", "zookeeper")))],
    "archive": [
        "Measurement | Result",
        "Uploads, including their read-back | <archive-bulk:upload:value>",
        "Reading evicted records from the page cache | <archive-bulk:cold read:value>",
        "Reading other records | <archive-bulk:read from the nodes:value>",
        "Memory that 100 readers of evicted records add to the three nodes together | <archive-bulk:100 cold readers:value>",
        "Append p99 at half load, with an upload every 2 s"
        " | <archive-latency:append p99:value>, or <archive-latency:append p99:ratio> times that without uploads"],
}


def show(value: float, unit: str) -> str:
    """With two significant digits, or three from 100."""
    if unit == "us":
        value, unit = (value / 1000, "ms") if value >= 1000 else (value, "µs")
    rounded = float(f"{value:.{3 if value >= 100 else 2}g}")
    unit = unit.removeprefix("records")
    return (f"{rounded:,.0f}" if rounded >= 10 else f"{rounded:#.2g}") + " " * unit[:1].isalpha() + unit


def standing(ratio: float, better: str) -> str:
    """A difference below 25% is noise."""
    if 1 / 1.25 < ratio < 1.25:
        return "Level"
    return "Ahead" if (ratio > 1) == (better == "higher") else "Behind"


def tables(figure: Callable[[str, str], Any]) -> dict[str, str]:
    """In Markdown. `figure` finds one by its measurement and name."""
    def cell(match: re.Match[str]) -> str:
        series = [figure(name, match[2]) for name in SERIES.get(match[1], [match[1]])]
        if match[3] in ("higher", "lower"):
            return standing(median(each["ratio"] for each in series), match[3])
        if match[3] == "ratio":
            lowest, highest = (show(end(each["ratio"] for each in series), "") for end in (min, max))
            return lowest if lowest == highest else f"{lowest} to {highest}"
        return show(median(each[match[3]] for each in series), series[0]["unit"])

    return {name: "\n".join([f"| {head} |", "|---" * len(head.split("|")) + "|", *(f"| {CELL.sub(cell, row)} |" for row in rows)])
            for name, (head, *rows) in TABLES.items()}
