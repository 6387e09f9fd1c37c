#!/usr/bin/env python3
"""How applications stop, observe and operate the library: applications_test.py BUILD_DIR [TEST...]"""

import asyncio
import contextlib
import contextvars
import json
import pickle
import random
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import embedding_rig
import fixture
from embedding_rig import vl
from fixture import PATIENCE, free_ports, poll


class Alarms(vl.TimedMachine):
    def __init__(self):
        self.due, self.rung = None, 0

    def apply(self, entry):
        self.due = entry.time + float(entry.command)

    def wakes(self):
        return self.due

    def tick(self, entry):
        assert entry.time >= self.due
        self.due, self.rung = None, self.rung + 1

    def save(self):
        return json.dumps([self.due, self.rung]).encode()

    def restore(self, saved):
        self.due, self.rung = json.loads(saved)


class Rig(embedding_rig.Rig):
    def background(self, function, *arguments, **keywords):
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown, wait=False)
        return pool.submit(function, *arguments, **keywords)

    def await_line(self, logs, text):
        return poll(lambda: next((line for line in logs.output if text in line), None), lambda: logs.output)


class InADirectory(Rig):
    def setUp(self):
        super().setUp()
        self.reopen()
        self.log.append_all([b"%d" % i for i in range(10)])

    def reopen(self):
        self.store = vl.open(self.path("data"))
        self.addCleanup(self.store.close)
        self.log = self.store.log("a")

    def state(self):
        return [(each.cursor, each.tries, each.holder) for each in self.log.consumers()]

    def test_stop_acknowledges_the_records_that_were_handled(self):
        def handle(record):
            if record.lsn == 3:
                consumer.stop()
            return [record.data]
        with self.log.consumer("c", to="out", batch=10) as consumer:
            consumer.run(handle)
        self.assertEqual((self.state(), self.store.log("out").tail()), ([(4, 0, "")], 4))

    def test_close_lets_a_handler_finish_and_use_the_store(self):
        entered = threading.Event()

        def handle(record):
            entered.set()
            self.assertRaises(vl.Closed, idle.next)  # closing has begun
            self.store.log("effects").append(record.data)
        idle = self.store.log("idle").consumer("c")
        running = self.background(self.log.consume, "c", handle, batch=10)
        self.assertTrue(entered.wait(PATIENCE))
        self.store.close()
        running.result(PATIENCE)
        self.reopen()
        self.assertEqual((self.state(), self.store.log("effects").tail()), ([(1, 0, "")], 1))

    def test_close_lets_a_workflow_step_finish(self):
        entered, flows, idle = threading.Event(), self.store.workflows("w"), self.store.log("idle").consumer("c")

        def step(key):
            entered.set()
            self.assertRaises(vl.Closed, idle.next)
            return 7
        flows.define("w")(lambda run, _: run.step("s", step))
        flows.start("w", "1")
        running = self.background(flows.work, threads=1)
        self.assertTrue(entered.wait(PATIENCE))
        self.store.close()
        running.result(PATIENCE)
        self.reopen()
        run = self.store.workflows("w").describe("1")
        self.assertIn(7, [run.result, *(entry.value for entry in run.journal)])

    def test_close_inside_a_handler_takes_effect_after_its_record(self):
        def handle(record):
            if record.lsn == 1:
                writes = [self.log.append_async(b"x" * 100_000) for _ in range(100)]
                self.store.close()
                self.assertTrue(all(write.done() for write in writes))
        self.log.consume("c", handle, batch=10)
        self.assertRaises(vl.Closed, self.log.tail)
        self.reopen()
        self.assertEqual(self.state(), [(2, 0, "")])

    def test_a_handler_that_times_out_yields_to_a_standby_and_starts_no_more_records(self):
        first, second = [], []

        def hang(record):
            first.append(record.lsn)
            self.log.consume("c", lambda other: second.append(other.lsn), until_tail=True)
        with self.assertLogs("virtuallog") as logs:
            self.log.consume("c", hang, batch=10, lease=3600, timeout=1, until_tail=True)
            self.await_line(logs, "the handler timed out")
        self.assertEqual((first, second), ([0], list(range(10))))

    def test_a_late_answer_passes_no_record_and_an_unstarted_one_uses_no_try(self):
        with self.log.consumer("c", tries=1, timeout=0.01) as consumer:
            consumer.next()
            poll(lambda: self.state() == [(0, 0, "")], self.state)
            self.assertRaises(vl.InvalidArgument, consumer.next)
            self.assertFalse(consumer.ack())
            self.assertEqual(consumer.next()[0].lsn, 0)

    def test_an_interrupted_run_returns_its_delivery(self):
        with self.log.consumer("c") as consumer:
            self.assertRaises(SystemExit, consumer.run, sys.exit)
            self.assertEqual([(each.lsn, each.attempt) for each in consumer.next()], [(0, 1)])

    def test_no_record_starts_once_the_lease_is_lost(self):
        with self.log.consumer("c", batch=10) as consumer:
            consumer.next()
            self.assertTrue(consumer.start_record())
            self.log.seek_consumer("c", 7)
            poll(lambda: not consumer.start_record(), self.state)
            self.assertFalse(consumer.ack())
            self.assertEqual(consumer.next()[0].lsn, 7)

    def test_threads_and_tasks_take_turns_at_a_lease(self):
        lease, tokens = self.store.lease("l"), []

        def refused():
            self.assertRaises(vl.Timeout, lease.acquire, 0.01)
            lease.release()
            return lease.held
        with lease:
            with lease:
                self.assertFalse(self.background(refused).result())
                self.background(lease.release).result()
            self.assertTrue(lease.held)

        async def hold():
            async with lease:
                tokens.append(lease.token)
                await self.log.append_async(b"x")
                tokens.append(lease.token)

        async def tasks():
            await asyncio.gather(hold(), hold())
        for thread in [self.background(asyncio.run, tasks()) for _ in range(2)]:
            thread.result(PATIENCE)
        self.assertEqual((tokens[::2], len(set(tokens))), (tokens[1::2], 4))

    def test_requests_that_share_a_pool_thread_take_turns_at_a_lease(self):
        lease = self.store.lease("l")
        with lease:  # before the requests' contexts are copied
            pass
        first, second = contextvars.copy_context(), contextvars.copy_context()
        token = first.run(lease.__enter__).token
        self.assertRaises(vl.Timeout, second.run, lease.acquire, 0.01)
        self.assertEqual(first.copy().run(lease.acquire, 0), token)
        self.background(lease.__exit__).result()
        self.assertGreater(second.run(lease.acquire), token)
        self.assertRaises(vl.Timeout, first.run, lease.acquire, 0.01)

    def test_a_block_releases_a_lease_that_it_acquired_again(self):
        with self.store.lease("l") as lease:
            lease.release()
            lease.acquire()
        self.assertFalse(lease.held)

    def test_close_waits_for_the_block_of_a_lease(self):
        with self.store.lease("l") as lease:
            self.store.close()
            self.store.wait()
            self.assertFalse(lease.held)
            self.assertRaises(vl.Timeout, self.store.lease("l").acquire, 0.1)
        self.assertRaises(vl.Closed, self.log.tail)

    def test_close_cancels_a_coroutine_that_does_not_finish(self):
        async def hang(record):
            self.store.close(0.2)
            await asyncio.Event().wait()
        with self.assertLogs("virtuallog") as logs:
            asyncio.run(self.log.consume_async("c", hang))
            self.await_line(logs, "closing timed out")

    def test_a_completion_polls_no_idle_waiter(self):
        async def main():
            idle = [asyncio.ensure_future(self.log.read_async(99)) for _ in range(500)]
            await asyncio.sleep(0)
            with mock.patch.object(vl.Pending, "_poll", autospec=True, side_effect=vl.Pending._poll) as polls:
                await self.log.append_async(b"x")
            self.assertLess(polls.call_count, 5)
            self.assertFalse(any(task.done() for task in idle))
        asyncio.run(main())

    def test_everything_can_be_awaited(self):
        async def double(record):
            return [record.data * 2]

        async def main():
            async with await vl.open_async(self.path("other")) as store:
                log = await store.log_async("a")
                async with await log.consumer_async("pull") as consumer:
                    cancelled = consumer.next_async()
                    with contextlib.suppress(asyncio.TimeoutError):
                        await asyncio.wait_for(cancelled, 0.05)
                    await log.append_async(b"x")
                    self.assertEqual((await consumer.next_async())[0].data, b"x")
                await log.consume_async("c", double, to="out", until_tail=True)
                self.assertEqual(await anext((await store.log_async("out")).follow_async()), (0, b"xx"))
                async with await store.replica_async("m", Alarms()) as replica:
                    await replica.propose_async(b"3600")
                    self.assertTrue(await replica.read_async(lambda alarms: alarms.due))
                flows = await store.workflows_async("w")
                flows.define("w")(lambda run, number: number + 1)
                rest = asyncio.gather(flows.work_async(), store.wait_async())
                await flows.start_async("w", "1", 1)
                self.assertEqual(await flows.result_async("1"), 2)
            await rest
        asyncio.run(main())

    def test_timers_options_and_metrics(self):
        replica = self.store.replica("m", Alarms(), vl.ReplicaOptions(snapshot_every_bytes=1, trim=False))
        reader = self.store.replica("m", Alarms(), vl.ReplicaOptions(read_only=True))
        replica.propose(b"0.05")
        poll(lambda: reader.read(lambda alarms: alarms.rung, local=True) == 1, reader.status)
        poll(lambda: replica.status().snapshot, replica.status)
        self.assertRaises(vl.NotDone, reader.propose, b"1")
        self.assertIn('{log="m"}', replica.metrics())

    def test_the_determinism_check(self):
        class Random(Alarms):
            def apply(self, entry):
                return random.randbytes(8)

        class Pickled(Alarms):
            def save(self):
                return pickle.dumps(self.rung)

            def restore(self, saved):
                pass
        commands = [b"0.5"] * 200
        vl.check_machine(Alarms, commands)
        self.assertRaisesRegex(AssertionError, "results differ", vl.check_machine, Random, commands)
        with self.assertLogs("virtuallog") as logs:
            self.assertRaisesRegex(AssertionError, "differ", vl.check_machine, Pickled, commands)
        self.assertIn("pickle", logs.output[0])

    def test_a_stopped_replica_is_logged_and_ends_the_wait(self):
        replica = self.store.replica("m", Alarms())
        with self.assertLogs("virtuallog", "ERROR") as logs:
            self.assertRaises(vl.OutcomeUnknown, replica.propose, b"no number")
            self.assertRaisesRegex(vl.Error, "log 'm' has stopped.*ValueError", self.store.wait)
            self.await_line(logs, "this replica has stopped")


class OnACluster(Rig):
    def test_calls_and_close_wait_out_an_outage_which_is_logged(self):
        node = self.secure(1)
        store, other = self.connect(timeout=PATIENCE), self.connect(timeout=PATIENCE).log("b")
        log = store.log("a")
        log.append(b"x")
        other.append(b"x")
        with contextlib.suppress(asyncio.TimeoutError):
            asyncio.run(asyncio.wait_for(log.read_async(1), 0.01))
        with self.assertLogs("virtuallog") as logs:
            node.stop(signal.SIGKILL)
            calls = [other.tail_async(), other.read_async(0), other.trim_async(0),
                     vl.connect_async(self.addresses(), certificates=self.certs, timeout=PATIENCE)]
            for _ in range(100):
                log.append_async(b"y")
            closing = self.background(store.close)
            self.assertIn("cannot reach node 1", self.await_line(logs, "log a is unavailable"))
            self.await_line(logs, "log b is unavailable")
            node.start()
            closing.result()
            self.assertEqual([call.result() for call in calls[:3]], [1, [(0, b"x")], 0])
            for text in ("log a is available again", "log b is available again", "log a: failover"):
                self.await_line(logs, text)
        with calls[3].result() as late:
            self.assertEqual(late.log("a").tail(), 101)

    def test_an_old_record_does_not_end_an_outage(self):
        ports = free_ports(2)
        starts = [vl.member_async(id, f"1=127.0.0.1:{ports[0]},2=127.0.0.1:{ports[1]}", self.path(f"m{id}"), init=True)
                  for id in (1, 2)]
        store, other = [self.enterContext(start.result()) for start in starts]
        log = store.log("a")
        log.append(b"x")
        with self.assertLogs("virtuallog") as logs:
            other.close()
            tail = log.tail_async()
            self.await_line(logs, "log a is unavailable")
            self.assertEqual(log.read_async(0).result(), [(0, b"x")])
            self.assertRaises(TimeoutError, tail.result, 0.5)
        self.assertNotIn("available again", "".join(logs.output))

    def test_requests_to_a_frozen_node_are_repeated(self):
        node = self.secure(1)
        store = self.connect(timeout=PATIENCE)
        log = store.log("a")
        log.append(b"x")
        with self.assertLogs("virtuallog") as logs:
            node.process.send_signal(signal.SIGSTOP)
            calls = [store.logs_async(), log.trim_async(1), log.append_async(b"y")]
            self.await_line(logs, "log a is unavailable")
            node.process.send_signal(signal.SIGCONT)
        self.assertEqual([call.result() for call in calls], [["a"], 1, 1])

    def test_close_reports_the_writes_that_it_abandons(self):
        node = self.secure(1)
        store = self.connect()
        log, replica = store.log("a"), store.replica("m", Alarms())
        writer = store.log("b").take_over(b"x")
        log.append(b"x")
        node.process.send_signal(signal.SIGSTOP)
        calls = [log.append_async(b"y"), log.append_async(b"y", at=1), writer.append_async(b"y"),
                 replica.propose_async(b"1")]
        self.assertEqual(replica.read(lambda alarms: alarms.rung, local=True), 0)
        self.assertRaisesRegex(vl.OutcomeUnknown, "abandoned 4 writes", store.close, 0.2)
        for call in calls:
            self.assertRaises(vl.Error, call.result, PATIENCE)
        node.process.send_signal(signal.SIGCONT)

    def test_a_forked_child_keeps_neither_the_lock_nor_the_port(self):
        peers = "1=127.0.0.1:%d" % free_ports(1)[0]
        parent = self.python("""
            vl.member(1, sys.argv[1], "node", init=True).log("a").append(b"x")
            if os.fork() == 0:
                print("child")
            while os.path.exists("node"):
                time.sleep(0.1)
            os._exit(0)
        """, peers)
        parent.await_text("child")
        parent.stop()
        with vl.member(1, peers, self.path("node")) as store:
            self.assertEqual(store.log("a").tail(), 1)

    def test_a_cluster_is_grown_and_shrunk_from_code(self):
        addresses = {id: f"127.0.0.1:{port}" for id, port in enumerate(free_ports(5), 1)}

        def start(id):
            peers = ",".join(f"{each}={addresses[each]}" for each in {1, 2, 3, id})
            return vl.member_async(id, peers, self.path(f"m{id}"), init=True, settings={"storage.segment_size": "8M"})

        def operate(change, *arguments, **keywords):
            """On a busy machine, a change is refused while a node seems unresponsive."""
            for _ in range(5):
                with contextlib.suppress(vl.Unavailable, vl.OutcomeUnknown):
                    return change(*arguments, **keywords)
                time.sleep(1)
            return change(*arguments, **keywords)
        members = [self.enterContext(each.result()) for each in [start(1), start(2), start(3)]]
        store = members[2]
        log = store.log("a")
        log.append(b"x")
        for id in (4, 5):
            members.append(self.enterContext(start(id).result()))
            self.assertRaisesRegex(vl.InvalidArgument, "not of node 9", store.add_node, 9, addresses[id])
            notes = operate(store.add_node, id, addresses[id])
        self.assertIn("--replication 3/5", notes[-1])
        for kind in ("raft", "isr", "paxos", "sequencer"):
            operate(log.reconfigure, kind)
            self.assertEqual(len(store.status().logs[0].replicas), 3, kind)
        operate(store.set_replication, "a", 5)
        poll(lambda: (status := store.status()).replicated and len(status.logs[0].replicas) == 5, store.status)
        operate(store.set_replication, "a", leader=4)
        operate(log.reconfigure, "ledger")
        self.assertEqual(store.status().logs[0].leader, 4)
        self.assertRaises(vl.NotDone, store.set_replication, "a", 3)
        operate(store.set_replication, "a", 3, allow_fewer_copies=True)
        operate(store.remove_node, 1)
        operate(store.drain_node, 2)
        try:
            members[0].close()
        except vl.NotDone as error:  # It has already heard of its removal.
            self.assertIn("was removed", str(error))
        members[1].close()
        with self.assertLogs("virtuallog") as logs:
            again = vl.member(1, f"1={addresses[1]},3={addresses[3]}", self.path("again"), init=True)
            self.await_line(logs, "its ID was removed")
        with again:
            self.assertRaisesRegex(vl.InvalidArgument, "node 1 was removed", store.add_node, 1, addresses[1])
        self.assertEqual([(node.id, node.up) for node in store.status().nodes if not node.in_service], [(2, False)])
        self.assertEqual((log.append(b"y"), next(log.read()).data), (1, b"x"))


if __name__ == "__main__":
    fixture.main()
