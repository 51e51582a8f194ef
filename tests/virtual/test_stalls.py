"""Seeds stall the threads of nodes, which finds races but never misses a deadline by itself."""
import json
import subprocess

from fixture import PARTITION, RAFTKV, GuestTest, shell, write

# The child says that it is ready before it has created its file. If the parent notices, it does
# what its first argument says. Each of the rounds has a new child, so most stalls find the race.
RACE = r"""
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
static int has_raced(void) {
    int ends[2];
    unlink("state");
    pipe(ends);
    if (fork() == 0)
        _exit(write(ends[1], "r", 1) + creat("state", 0600));
    read(ends[0], &(char){0}, 1);
    usleep(200);
    int is_missing = access("state", F_OK);
    wait(NULL);
    return is_missing;
}
int main(int count, char **words) {
    if (!strcmp(words[1], "misread")) { /* It loses its last two arguments unless it races. */
        int races = 0;
        for (int round = 0; round < 20; round++)
            races |= has_raced();
        words[races ? count : count - 2] = NULL;
        execvp(words[2], words + 2);
    }
    pid_t server = fork();
    if (server == 0)
        execvp(words[2], words + 2);
    sleep(strcmp(words[1], "start") ? 2 : 0);
    for (int round = 0; round < 20; round++)
        if (has_raced() && (strcmp(words[1], "hang") || kill(server, SIGSTOP)))
            abort();
    pause();
}
"""
# This server forks a shell for each connection, and young processes stall the most.
FORKING = """
import socket, subprocess
listener = socket.create_server(("", 7000))
while True:
    with listener.accept()[0] as connection:
        subprocess.run("ls / | wc", shell=True, stdout=connection)
"""
IMPATIENT = """
import socket, sys
for _ in range(5):
    assert socket.create_connection((sys.argv[1], 7000), timeout=0.04).recv(99)
"""
PAUSE = {"at": "100ms", "pause": "n1", "for": "100ms"}
TIGHT = "99% of reads within 2ms before faults"


class Stalls(GuestTest):
    def race(self, effect, *steps, nodes=1, **keys):
        write(self.project / "race.c", RACE)
        subprocess.run(["cc", "-w", "race.c", "-o", "race"], cwd=self.project, check=True)
        self.experiment(PAUSE, *steps, duration="6s",
                        cluster={"nodes": nodes, "command": f"./race {effect} {RAFTKV['command']}"},
                        workload={"kind": "register", "clients": nodes, "rate": 20}, **keys)

    def test_one_seed_in_four_has_stalls(self):
        self.experiment()
        for seed in "1234":
            self.sever("--seed", seed)
            self.assertEqual("thread_stalls" in self.verdict(), seed == "2")

    def test_a_race_is_found_and_repeats(self):
        self.race("crash")
        self.sever()
        self.assertIn("'stalls: false'", self.sever("--seed", "2", status=1))
        self.assertTrue(self.verdict()["repeatable"])
        self.sever(file=self.out / "replay.yaml", status=1)
        self.assertTrue(self.verdict()["as_recorded"])

    def test_a_race_in_the_startup_is_no_pass(self):
        self.race("start")
        self.sever()
        self.assertIn("'stalls: false'", self.sever("--seed", "2", status=2))

    def test_a_hang_is_not_taken_for_a_delay(self):
        self.race("hang", expect=["availability at least 80%"])
        self.sever()
        self.sever("--seed", "2", status=1)

    def test_a_leader_that_never_comes_is_no_pass(self):
        self.race("hang", {**PAUSE, "at": "5s", "pause": "leader"})
        self.sever()
        self.assertIn("no node became the leader", self.sever("--seed", "2", status=2))

    def test_a_violation_that_never_ends_is_no_pass(self):
        for length, claim, status in (
                ("2200ms", "at most one leader within 1s", 3),
                ("2s", "leader steps down within 1s", 3),
                ("2s", "availability of minority during faults at most 10%", 3),
                ("4s", "at most one leader within 1s", 1)):
            self.race("misread", {"at": "1s", "isolate": "leader", "for": length}, nodes=3,
                      arguments=["--bug", "half-quorum"], expect=[claim])
            self.sever("--seed", "2", status=status)
        self.sever()

    def test_a_crash_does_not_let_stalls_fail_a_latency(self):
        self.race("crash", expect=["no node crashes", "99% of reads within 2ms"])
        self.sever("--seed", "2", status=1)
        self.assertEqual(self.verdict()["expectations"][1]["verdict"], "unknown")

    def test_the_key_turns_them_off(self):
        self.race("crash", stalls=False)
        self.sever("--seed", "2")
        first = self.out
        for name in "replay.yaml", "timeline.yaml":
            self.sever(file=first / name)
            self.assertNotIn("thread_stalls", self.verdict())

    def test_a_missed_latency_is_checked_without_them(self):
        self.experiment({**PARTITION, "at": "2s"}, duration="3s", expect=[TIGHT])
        self.assertIn("replaces one with thread stalls", self.sever("--seed", "2"))
        self.assertIn("thread stalls may explain", self.result("with+stalls/report.html"))
        self.assertIn("stalls: false", self.result("replay.yaml"))
        self.sever(file=self.out / "replay.yaml")
        self.assertTrue(self.verdict()["as_recorded"])

    def test_a_system_that_is_slow_without_them_fails(self):
        self.experiment({**PARTITION, "at": "2s"}, duration="3s",
                        expect=[TIGHT.replace("2ms", "50us")])
        self.sever("--seed", "2", status=1)
        self.assertNotIn("thread_stalls", self.verdict())
        self.assertTrue(self.verdict()["repeatable"])

    def test_a_timeout_inside_a_command_is_not_tripped(self):
        client = ["python3", "-c", IMPATIENT, "{address.n1}"]
        check = {"at": "3s", "check": {"node": "n1", "command": client}}
        skew = {"at": "0s", "clock": {"node": "n1", "offset": "1s"}}
        for keys in ({"workload": {"command": client}, "timeline": [skew],
                      "expect": ["command succeeds"]},
                     {"timeline": [PAUSE, check], "expect": ["checks pass"]}):
            write(self.project / "test.yaml", json.dumps({
                "name": "test", "duration": "4s", **keys,
                "cluster": {"network": "lab", "nodes": 1, "ports": {"client": 7000},
                            "command": ["python3", "-c", FORKING]}}))
            self.sever("--seed", "2")
            self.assertIn("thread_stalls", self.verdict())

    def test_a_race_is_found_while_a_command_runs(self):
        self.race("crash", shell("sleep 4"))
        self.sever("--seed", "2", status=1)

    def test_extra_time_never_makes_a_pass(self):
        slow = {"command": ["sleep", "0.3"], "within": "200ms"}
        for keys in {}, {"retry": "500ms"}:
            self.experiment({**PARTITION, "at": "50ms"},
                            {"at": "100ms", "check": {**slow, **keys, "needs_fault": True}})
            self.sever("--seed", "2", status=1)
            self.assertNotIn("thread_stalls", self.verdict())
        self.experiment(PAUSE, duration="4s",
                        nemesis={"faults": ["pause"], "quiet": "1s", "commands": {"slow": slow}})
        self.assertIn("never succeeded", self.sever("--seed", "2", status=2))
        self.experiment(cluster={"command": ["sh", "-c", "sleep 2; exec " + RAFTKV["command"]],
                                 "ready": {"within": "2s"}})
        self.sever("--seed", "2", status=2)
        self.assertNotIn("thread_stalls", self.verdict())

    def test_a_command_that_fails_in_time_is_not_excused(self):
        retried = {"at": "400ms", "check": {"command": ["false"], "retry": "200ms",
                                            "needs_fault": True}}
        for step, status in (retried, 1), (shell("exit 1", at="800ms"), 2):
            self.experiment(PARTITION, step, duration="3s")
            self.sever("--seed", "2", status=status)
            self.assertIn("thread_stalls", self.verdict())
