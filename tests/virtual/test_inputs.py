"""A guest gets the user's programs and files, but nothing else that could change a history."""
import json
import os
import pty
import shutil
import subprocess
import sys
import time
import unittest
from pathlib import Path

from fixture import PARTITION, PATH, RAFTKV, SEVER, GuestTest, shell, write

# This prints entropy, a process ID, the time, the environment and the mounts.
OBSERVE = "od -N16 -x /dev/urandom; echo $$; date +%s%N; id; umask; ulimit -a; env; mount"


def after_mounts(directory, script):
    """Returns a program that runs a script and then Sever, in a mount namespace of their own."""
    write(directory / "mounts", f'set -e\n{script}\nexec {SEVER} "$@"\n')
    write(directory / "sever", f'#!/bin/sh\nexec unshare -rm sh {directory}/mounts "$@"\n', 0o755)
    return directory / "sever"


class Determinism(GuestTest):
    def setUp(self):
        super().setUp()
        write(self.project / "server", '#!/bin/sh\nls -lid "$0" | cut -c-30\nexec "$@"\n', 0o755)
        self.experiment(shell(OBSERVE), PARTITION,
                        cluster={"network": "lab", "command": "./server " + RAFTKV["command"]})
        self.first = self.observe()

    def observe(self, *options, **keys):
        self.sever(*options, **keys)
        return {name: self.result(name) for name in ("run-1.log", "n1/log", "history.jsonl")}

    def check_same(self, *options, **keys):
        for name, text in self.observe(*options, **keys).items():
            self.assertTrue(text)
            for line, first in zip(text.split("\n"), self.first[name].split("\n")):
                self.assertEqual(line, first, name)

    def test_another_seed_changes_the_entropy_and_the_history(self):
        other = self.observe("--seed", "2")
        self.assertNotEqual(other["run-1.log"][:40], self.first["run-1.log"][:40])
        self.assertNotEqual(other["history.jsonl"], self.first["history.jsonl"])

    def test_output_options_change_nothing(self):
        self.check_same("--json", out=self.project / ("a long name, " * 15))
        self.check_same("--quiet", file=self.project / "test.yaml", umask=0o077)

    def test_a_terminal_changes_only_what_is_printed(self):
        ours, terminal = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, terminal)
        self.check_same(stdin=terminal, stdout=terminal, env={"TERM": "xterm"})
        self.assertIn(b"\033[33m", os.read(ours, 4096))

    def test_other_variables_and_entries_of_path_change_nothing(self):
        for i in range(50):
            write(self.top / f"bin/unused{i}", "#!/bin/sh\n", 0o755)
        self.check_same(env={"PATH": f"/missing:{self.top}/bin:/sbin:{PATH}", "TZ": "Asia/Tokyo",
                             "HOME": "/nowhere", "TMPDIR": "/missing", "PADDING": "x" * 9000})

    def test_the_paths_of_the_checkout_and_of_sever_change_nothing(self):
        self.check_same(cwd=shutil.copytree(self.project, self.top / "a/b/c/d/it's a, copy"),
                        sever=Path(os.environ["SEVER_BIN_DIR"]) / "sever")

    def test_the_configuration_of_severs_libraries_and_new_packages_change_nothing(self):
        for name in "ssl/openssl.cnf gnutls/config gcrypt/hwf.deny gai.conf host.conf".split():
            write(self.top / "etc" / name, "# a comment\n" * 3000)
        cache = Path("/etc/ld.so.cache").read_bytes()
        (self.top / "etc/ld.so.cache").write_bytes(cache + bytes(70000))
        self.check_same(sever=after_mounts(
            self.top, f"mount -t overlay -o lowerdir={self.top}/etc:/etc overlay /etc"))

    @unittest.skipUnless(os.geteuid() == 0, "only root can change the user")
    def test_an_ordinary_user_gets_the_same_history(self):
        self.check_same(user=65534, group=65534, extra_groups=[])
        self.assertEqual((self.out / "n1/log").stat().st_uid, 65534)


class Inputs(GuestTest):
    def test_a_virtualenv_works_and_its_path_changes_nothing(self):
        results = []
        for name in "one", "a/longer/name":
            self.project = self.top / name
            venv = self.project / ".venv"
            self.experiment(shell("python3 -m only_here; tool"), PARTITION)
            subprocess.run([sys.executable, "-m", "venv", "--without-pip", venv], check=True)
            write(next(venv.glob("lib/*/site-packages")) / "only_here.py", "print('found')\n")
            write(venv / "bin/tool", f"#!{venv}/bin/python3\nimport only_here\n", 0o755)
            configuration = (venv / "pyvenv.cfg").read_text()
            self.sever(env={"PATH": f"{venv}/bin:{PATH}"})
            self.assertEqual((venv / "pyvenv.cfg").read_text(), configuration)
            self.assertEqual(self.result("run-1.log"), "found\nfound\n")
            results.append(self.result("history.jsonl"))
        self.assertTrue(results[0] == results[1])

    def test_programs_outside_the_project_are_found(self):
        write(self.top / "server", '#!/bin/sh\nexec "$@"\n', 0o755)
        write(self.top / "bin/date", '#!/bin/sh\ncat "$(dirname "$0")/data"\n', 0o755)
        write(self.top / "bin/data", "mine\n")
        self.experiment(shell("date"), cluster={"command": "../server " + RAFTKV["command"]})
        self.sever(env={"PATH": f"{self.top}/bin:{PATH}"})
        self.assertEqual(self.result("run-1.log"), "mine\n")

    def test_programs_run_although_the_results_are_on_a_noexec_mount(self):
        write(self.top / "bin/tool", "#!/bin/sh\necho mine\n", 0o755)
        (self.top / "disk").mkdir()
        self.experiment(shell("tool"))
        self.sever(out=self.top / "disk/out", env={"PATH": f"{self.top}/bin:{PATH}"},
                   sever=after_mounts(self.top, "mount --bind -o noexec ../disk ../disk"))
        self.assertEqual(self.result("run-1.log"), "mine\n")

    def test_programs_see_the_files_that_are_hidden_from_sever(self):
        self.experiment(shell("cat /etc/nsswitch.conf"))
        self.sever()
        self.assertEqual(self.result("run-1.log"), Path("/etc/nsswitch.conf").read_text())

    def test_the_date_is_fixed_unless_it_is_given_and_a_replay_keeps_it(self):
        def date(*options, **keys):
            self.sever(*options, **keys)
            return int(self.result("run-1.log"))

        self.experiment(shell("date +%s"))
        startup = date() - 1800000000
        self.assertIn(startup, range(10))
        self.assertTrue(int(time.time()) <= date("--date", "today") - startup <= time.time())
        self.experiment(shell("date +%s"), virtual={"date": "today"})
        self.assertTrue(int(time.time()) <= date() - startup <= time.time())
        self.assertNotIn("today", self.result("replay.yaml"))
        self.assertEqual(date("--date", "2040-01-01") - startup, 2208988800)
        self.assertIn("--date 2040-01-01T00:00:00Z", self.verdict()["again"])
        self.assertEqual(date(file=self.out / "replay.yaml") - startup, 2208988800)
        self.assertTrue(self.verdict()["as_recorded"])

    def test_only_a_failure_that_needs_no_fault_names_the_guests_differences(self):
        def run(script, status):
            self.experiment(PARTITION, {"at": "end", "check": {"command": ["sh", "-c", script]}},
                            expect=["checks pass"])
            return self.sever(status=status, env={"NEEDED": "1"})

        self.assertEqual(run("printenv NEEDED", 2).count("passes in: NEEDED"), 1)
        self.assertNotIn("NEEDED", run("true", 0))

    def test_a_wrong_date_is_refused(self):
        self.experiment(virtual={"date": "tomorrow"})
        self.assertRegex(self.sever(status=2), "test.yaml:1:.*'tomorrow' is not a date")
        for date in "2027-02-29", "1970-01-01":
            self.assertIn("--date: ", self.sever("--date", date, status=2))

    def test_only_named_variables_are_passed_and_their_values_are_not_recorded(self):
        self.experiment(shell('echo "$TOKEN,$OTHER" | tr a-z A-Z'))
        output = self.sever("--env", "TOKEN", "--json", env={"TOKEN": "swordfish", "OTHER": "x"})
        self.assertEqual(self.result("run-1.log"), "SWORDFISH,\n")
        self.assertIn("--env TOKEN", json.loads(output)["again"])
        self.assertNotIn("swordfish", output)
        for file in filter(Path.is_file, self.out.rglob("*")):
            self.assertNotIn(b"swordfish", file.read_bytes(), file)

    def test_only_the_run_directory_is_written_back(self):
        write(self.project / "kept", "old\n")
        write(self.project / "removed", "old\n")
        self.experiment(shell(f"set -e; for d in {self.project} /.sever/project/_/_/_; do cd $d; "
                              "echo new >>kept; rm removed; touch added; cat kept; done"))
        before = {file: file.read_text() for file in self.project.iterdir()}
        self.sever()
        self.assertEqual(self.result("run-1.log"), "old\nnew\n" * 2)
        self.assertEqual({file: file.read_text() for file in self.project.iterdir()}, before)
        self.assertEqual(list(self.out.glob(".*")), [])

    def test_reports_are_marked_and_have_the_users_paths(self):
        crash = {"command": ["sh", "-c", "exec timeout 1 " + RAFTKV["command"]]}
        for step, cluster in (shell("exit 3"), {}), (PARTITION, {"command": "false"}), \
                (PARTITION, {"command": "./missing"}), (PARTITION, crash):
            with self.subTest(step=step, cluster=cluster):
                self.experiment(step, cluster=cluster, expect=["linearizable"])
                output = self.sever(status=1 if cluster is crash else 2)
                self.assertIn(f"files:   {self.out}\n", output)
                self.assertIn("sever run test.yaml --seed 1 --virtual", output)
                self.assertNotIn("\033", output)
                self.assertTrue(self.verdict()["virtual"])
                self.assertTrue("This run used virtual time" in self.result("report.html"))
                for text in output, self.result("report.txt"), json.dumps(self.verdict()):
                    self.assertEqual([line for line in text.split("\n") if "/.sever" in line], [])
