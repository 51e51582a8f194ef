"""A guest gets the secrets of HTTP requests and the experiment's directory without an option."""
import shutil
from pathlib import Path

from fixture import GuestTest

SERVER = Path(__file__).parents[1] / "integration/run/token_server.py"


class Secrets(GuestTest):
    def check(self, **keys):
        self.assertNotIn("canary", self.sever(env={"TOKEN": "canary/&+"}, **keys))
        self.assertIn("accepted *********", self.result("n1/web.log"))
        self.assertEqual([path for path in self.out.rglob("*")
                          if path.is_file() and b"canary" in path.read_bytes()], [])

    def test_a_secret_reaches_no_result_of_a_run_or_its_replay(self):
        self.project = self.top / "first checkout"
        self.experiment(
            {"at": "300ms", "pause": "n1", "for": "300ms"},
            cluster={"also": {"web": "python3 {experiment_dir}/token_server.py {address}"},
                     "nodes": 1, "network": "lab"},
            probes={"p": {"post": "http://{address}:8080/200?token={env.TOKEN}",
                          "body": "{env.TOKEN}", "headers": {"Token": "{env.TOKEN}"}}})
        shutil.copy(SERVER, self.project)
        self.assertIn("{env.TOKEN}", self.sever(status=2))
        self.check()
        self.project = self.project.rename(self.top / "second checkout")
        shutil.copy(self.out / "replay.yaml", self.project)
        self.check(file="replay.yaml")
        self.assertTrue(self.verdict()["as_recorded"])

    def test_a_password_among_the_arguments_becomes_a_variable_of_the_replay(self):
        self.experiment({"at": "300ms", "pause": "n1", "for": "300ms"}, vars={"password": "none"},
                        cluster={"also": {"idle": "sh -c 'sleep 99' - --password {var.password}"},
                                 "nodes": 1, "network": "lab"})
        self.assertIn("CHAOS_PASSWORD", self.sever("--set", "password=Zq81canary77Xp"))
        for name in "replay.yaml", "timeline.yaml":
            self.assertNotIn("canary", self.result(name))
        self.sever(file=self.out / "replay.yaml", env={"CHAOS_PASSWORD": "Zq81canary77Xp"})
