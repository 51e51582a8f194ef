"""Tests `sever try --virtual`."""
import json
import shutil
import subprocess
from pathlib import Path

from fixture import ENV, SEVER, GuestTest, write


class Try(GuestTest):
    def test_a_finding_of_the_table_repeats_exactly(self):
        write(self.project / "start.sh",
              f"{SEVER.parent}/raftkv --id n1 -p 7001 --data data --bug ack-before-fsync\n")
        done = subprocess.run([SEVER, "try", "--virtual", "--json", "--only", "power-off all",
                               "--out", self.top / "try", "--", "sh", "start.sh"],
                              cwd=self.project, env=ENV, stdout=subprocess.PIPE, text=True)
        self.assertEqual(done.returncode, 1, done.stdout)
        row, = json.loads(done.stdout)["rows"]
        self.assertGreater(row["writes_lost"], 0)
        self.assertEqual([path.name for path in self.project.iterdir()], ["start.sh"])
        output = self.sever(file=row["again"].removeprefix("sever run "), status=1)
        self.assertIn("identical to the recorded run", output)

    def test_two_guests_share_the_rows_in_the_same_way_each_time(self):
        write(self.project / "start.sh", f"{SEVER.parent}/raftkv --id n1 -p 7001 --data data\n")
        tables = []
        for out in self.top / "first", self.top / "second":
            done = subprocess.run([SEVER, "try", "--virtual", "--json", "--jobs", "2",
                                   "--only", "clock", "--only", "pause", "--only", "kill all",
                                   "--for", "1s", "--out", out, "--", "sh", "start.sh"],
                                  cwd=self.project, env=ENV, stdout=subprocess.PIPE, text=True)
            self.assertEqual(done.returncode, 0, done.stdout)
            self.assertEqual(len(list(out.glob("run-*.yaml"))), 3)
            tables.append(json.loads(done.stdout)["rows"])
        self.assertEqual(*tables)

    def test_a_counter_that_forgets_is_saved_as_a_known_failure(self):
        self.project.mkdir()
        shutil.copy(Path(__file__).parents[1] / "integration/try/ledger.py", self.project)
        done = subprocess.run([SEVER, "try", "--virtual", "--json", "--only", "kill all",
                               "--add", "curl localhost:{port}/add",
                               "--read", "curl localhost:{port}/hits", "--settle", "1s",
                               "--save", "saved", "--out", self.top / "try",
                               "--", "python3", "ledger.py", "7001", "forgets"],
                              cwd=self.project, env=ENV, stdout=subprocess.PIPE, text=True)
        self.assertEqual(done.returncode, 1, done.stdout)
        row, = json.loads(done.stdout)["rows"]
        self.assertEqual(list(row["findings"]), ["counter settles"])
        self.assertNotIn("Failed to connect", json.dumps(row["evidence"]))
        done = subprocess.run([SEVER, "test", "saved/kill-all.yaml", "--out", self.top / "test"],
                              cwd=self.project, env=ENV, stdout=subprocess.PIPE, text=True)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("EXPECTED FAIL", done.stdout)
