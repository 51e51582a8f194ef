"""A guest never hangs, never outlives Sever, and never blames the cluster for its own limits."""
import os
import re
import resource
import signal
from pathlib import Path

from fixture import PARTITION, RAFTKV, SEVER, GuestTest, shell, write

# This stops every process of the guest but its init. Outside a guest, it does nothing.
FREEZE = "[ -d /.sever/out ] && echo freezing && sleep 0.5 && kill -STOP -1"


def children(pid):
    return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")")[-1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def virtual_seconds(kernel):
    """Reads now_ns of the struct sever_status in GUEST_FD_STATUS."""
    fd = re.search(r"sever.status=/proc/self/fd/(\d+)", Path(f"/proc/{kernel}/cmdline").read_text())
    return int.from_bytes(Path(f"/proc/{kernel}/fd/{fd[1]}").read_bytes()[8:16], "little") / 1e9


class Endings(GuestTest):
    def start_long_run(self):
        """Returns when the live output shows that the workload is running."""
        self.experiment(duration="1h")
        process = self.start(start_new_session=True,
                             preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        self.assertTrue(any("heal" in line for line in process.stdout))
        return process

    def test_an_upgrade_of_sever_does_not_end_its_runs(self):
        self.experiment()
        replaced = SEVER.with_name("replaced")
        os.link(SEVER, replaced)
        with open(replaced, "rb") as program:
            replaced.unlink()
            self.sever(sever=f"/proc/{os.getpid()}/fd/{program.fileno()}")

    def check_cannot_run(self, reason):
        self.assertEqual(self.verdict()["verdict"], "cannot run")
        self.assertIn(reason, self.verdict()["obstacle"])

    def test_a_node_that_spins_forever_does_not_become_ready(self):
        write(self.project / "spinner", "#!/bin/sh\necho waiting\nwhile :; do :; done\n", 0o755)
        self.experiment({"at": "300ms", "kill": "n1"},
                        cluster={"nodes": 1, "command": "./spinner", "ready": {"within": "200ms"}})
        self.sever(status=2)
        self.check_cannot_run("n1 does not answer")
        self.assertIn("waiting", self.result("n1/log"))

    def test_a_run_that_waits_forever_cannot_run(self):
        self.experiment(shell(FREEZE))
        self.sever(status=2)
        self.check_cannot_run("the run hangs")
        self.assertIn("freezing", self.result("run-1.log"))

    def test_one_signal_ends_a_run_that_waits_forever(self):
        self.experiment(shell(FREEZE), duration="24h")
        process = self.start()
        self.assertTrue(any("ready after" in line for line in process.stdout))
        [kernel] = children(process.pid)
        self.wait_until(lambda: virtual_seconds(kernel) > 30)
        os.kill(kernel, signal.SIGSTOP)  # Otherwise the hang might be detected first.
        process.terminate()
        self.finish(process, -signal.SIGTERM)
        self.check_cannot_run("the guest was aborted")
        self.assertFalse(is_alive(kernel))

    def test_a_long_wait_that_the_experiment_allows_is_not_a_hang(self):
        check = {"at": "end", "check": {"command": ["sleep", "1000"], "within": "20m"}}
        self.experiment({"at": "300ms", "pause": "n1", "for": "100ms"}, check, cluster={"nodes": 1})
        self.sever()

    def test_a_node_that_exhausts_the_memory_has_not_crashed(self):
        command = ["sh", "-c", RAFTKV["command"] + " & sleep 0.8; exec tail /dev/zero"]
        self.experiment(cluster={"command": command}, duration="5s")
        output = self.sever("--memory", "128MiB", status=2)
        self.check_cannot_run("128 MiB of memory")
        self.assertNotRegex(output, "FAIL|signal 9")

    def test_files_can_exhaust_the_memory(self):
        for script in "cat /dev/zero >{dir}/big", "fallocate -l 1G {dir}/big":
            with self.subTest(script):
                self.experiment(shell(script, node="n1"))
                self.sever("--memory", "128MiB", status=2)
                self.check_cannot_run("128 MiB of memory")

    def test_the_hosts_limit_on_open_files_is_not_blamed_on_the_cluster(self):
        for number in range(300):
            write(self.project / f"files/{number}", "text\n")
        self.experiment(PARTITION, {"at": "end", "check": {
            "command": ["sh", "-c", f"cat {self.project}/files/*"]}})
        self.sever(status=2,
                   preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (300, 300)))
        self.check_cannot_run("ulimit -Hn")

    def test_ctrl_c_ends_the_run_with_its_results(self):
        process = self.start_long_run()
        os.killpg(process.pid, signal.SIGINT)
        self.assertIn("verdict: cannot run", self.finish(process, -signal.SIGINT))
        self.check_cannot_run("interrupted")
        self.assertGreater(self.verdict()["operations"], 0)
        self.assertTrue(self.result("history.jsonl"))

    def test_no_process_survives_kill_9(self):
        process = self.start_long_run()
        [kernel] = children(process.pid)
        guests = [kernel, *children(kernel)]
        self.assertGreater(len(guests), 5)
        process.kill()
        self.wait_until(lambda: not any(map(is_alive, guests)))

    def test_a_process_that_the_host_kills_has_not_crashed(self):
        process = self.start_long_run()
        [kernel] = children(process.pid)
        os.kill(children(kernel)[-1], signal.SIGKILL)
        self.finish(process, 2)
        self.check_cannot_run("killed on the host")
