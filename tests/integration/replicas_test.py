#!/usr/bin/env python3
"""Three programs with a replica each are killed, stopped and started again at random, while their log
is swapped between all kinds: tests/integration/replicas_test.py BUILD_DIR

SECONDS=N makes it go on for so long (default 8); SEED=N repeats the order of events.
"""

import json
import os
import random
import signal
import subprocess
import time

import fixture
from fixture import PATIENCE, environment, poll

KINDS = ["sequencer", "paxos", "raft"]


class Replica:
    """One life after the other of a program with a replica; each life proposes under a new name."""

    def __init__(self, number: int, cluster: str, folder: str) -> None:
        self.number, self.cluster, self.folder = number, cluster, folder
        self.lives = 0
        self.process: subprocess.Popen[bytes] | None = None

    def output(self, life: int) -> str:
        """All whole lines that this life printed."""
        with open(os.path.join(self.folder, "p%d.%d" % (self.number, life)), encoding="utf-8") as file:
            text = file.read()
        return text[:text.rfind("\n") + 1]

    def start(self) -> None:
        """The next life."""
        name = "p%d.%d" % (self.number, self.lives)
        with open(os.path.join(self.folder, name), "wb") as file:
            self.process = subprocess.Popen([fixture.program("replica-program"), self.cluster, name],
                                            stdout=file, env=environment())
        self.lives += 1

    def send(self, how: signal.Signals) -> None:
        """A signal to this life."""
        assert self.process is not None
        self.process.send_signal(how)

    def kill(self) -> None:
        """This life is over."""
        assert self.process is not None
        self.process.kill()
        self.process.wait(PATIENCE)

    def state(self) -> tuple[int, str]:
        """It ends: how often it loaded an image, and its state."""
        assert self.process is not None
        self.send(signal.SIGTERM)
        code = self.process.wait(4 * PATIENCE)
        assert code == 0, "it ended with %d" % code
        word, loaded, state = self.output(self.lives - 1).splitlines()[-1].split(" ", 2)
        assert word == "state", word
        return int(loaded), state


class Replicas(fixture.Cluster):
    """See above."""

    def trim_point(self) -> int:
        """Nothing below it can be read."""
        return int(json.loads(self.run_vlog("chain", "--format", "json").stdout)["trim_point"])

    def test_all_states_are_equal_and_every_answer_is_right(self) -> None:
        """Whatever died meanwhile."""
        seed = int(os.environ.get("SEED", random.randrange(10**6)))
        print("SEED=%d" % seed)
        dice = random.Random(seed)
        self.start(3)
        replicas = [Replica(i, self.addresses(), self.folder) for i in range(3)]
        for replica in replicas:
            replica.start()
            self.addCleanup(replica.kill)
        for replica in replicas:
            poll(lambda: "\n1 " in replica.output(0), lambda: "nothing is answered")
        away = replicas[2]  # for longer than the trims reach
        away.kill()
        left_at = int(self.run_vlog("tail").stdout)
        end = time.monotonic() + float(os.environ.get("SECONDS", "8"))
        rounds = 0
        while time.monotonic() < end:
            self.vlog("reconfigure", "--to", KINDS[rounds % len(KINDS)])
            victim = replicas[dice.randrange(2)]
            if dice.random() < 0.5:
                victim.send(signal.SIGSTOP)
                time.sleep(dice.random())
                victim.send(signal.SIGCONT)
            else:
                victim.kill()
                time.sleep(dice.random() / 2)
                victim.start()
            time.sleep(dice.random())
            rounds += 1
        poll(lambda: self.trim_point() > left_at, lambda: "nothing is trimmed")
        away.start()
        poll(lambda: "started" in away.output(away.lives - 1), lambda: "it does not come back")
        self.check(replicas)
        status = json.loads(self.run_vlog("smr", "status", "--format", "json").stdout)
        self.assertGreater(status["image"], left_at)
        self.assertEqual(status["image_due_after"], 30_000)
        kinds = {json.loads(line).get("smr") for line in self.run_vlog("read", "--format", "json").stdout.splitlines()}
        self.assertLessEqual({"command", "claim", "chunk", "end", "good"}, kinds)

    def check(self, replicas: list[Replica]) -> None:
        """What they were told and what they hold fits one order."""
        for replica in replicas:
            replica.send(signal.SIGUSR1)
        for replica in replicas:
            poll(lambda: "quiet" in replica.output(replica.lives - 1), lambda: "it goes on")
        states = [replica.state() for replica in replicas]
        self.assertEqual(len({state for _, state in states}), 1, states)
        self.assertGreater(states[2][0], 0, "who was away loads an image")
        _, wrong, *lasts = states[0][1].split(" ")
        self.assertEqual(wrong, "0", "no command was applied twice")
        last = dict(zip(lasts[::2], map(int, lasts[1::2])))
        said = {"p%d.%d" % (replica.number, life): list(map(str.split, replica.output(life).splitlines()))
                for replica in replicas for life in range(replica.lives)}
        applied: dict[str, list[str]] = {}  # by place: whose command, its number, the sum then
        for lines in said.values():
            for _, place, *what in (line for line in lines if line[0] == "applied"):
                self.assertEqual(applied.setdefault(place, what), what)
        for name, lines in said.items():
            answers = [line for line in lines if line[0].isdigit()]
            places = [int(answer[1]) for answer in answers]
            self.assertEqual(places, sorted(set(places)))
            for number, place, total in answers:
                self.assertEqual(applied[place], [name, number, total])
                self.assertLessEqual(int(number), last[name])
        self.assertGreater(len(applied), 0)


if __name__ == "__main__":
    fixture.main()
