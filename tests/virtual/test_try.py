"""Tests `sever try --virtual`."""
import json
import subprocess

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
