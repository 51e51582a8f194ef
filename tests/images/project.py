"""Runs Docker and Sever on a copy of a stack, on the machine that run.sh prepares."""
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

USER = "sever-test"
TIMEOUT_S = 900


def await_true(condition, describe):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, describe()
        time.sleep(0.1)


class Project:
    """Root fetches images through Docker. The ordinary user has no engine, and uses skopeo."""

    def __init__(self, stack, user="root"):
        self.path = Path(tempfile.mkdtemp(prefix=stack, suffix="0"))
        shutil.copytree(Path(__file__).parent / "stacks" / stack, self.path, dirs_exist_ok=True)
        subprocess.check_call(["chown", "-R", f"{user}:", self.path])
        home = os.environ["HOME"] if user == "root" else os.path.expanduser(f"~{user}")
        self.options = {"cwd": self.path, "user": user, "group": user, "extra_groups": [],
                        "env": {**os.environ, "HOME": home, "OF_THE_HOST": "1"}, "text": True}
        if user != "root":
            self.options["env"]["SEVER_IMAGE_TOOL"] = "skopeo"  # The machine may also have Podman.

    def run(self, *command, status=0):
        result = subprocess.run(command, capture_output=True, timeout=TIMEOUT_S, **self.options)
        assert result.returncode == status, result.stderr + result.stdout
        return result.stdout

    def sever(self, *arguments, status=0):
        return json.loads(self.run("sever", *arguments, "--json", status=status))

    def compose(self, *arguments):
        return self.run("docker", "compose", *arguments)

    def read(self, name):
        path = self.path / name
        return path.read_text() if path.exists() else ""

    def edit(self, name, old, new):
        assert old in self.read(name)
        (self.path / name).write_text(self.read(name).replace(old, new))

    @contextlib.contextmanager
    def under_docker(self, *services):
        try:
            self.compose("up", "--detach", *services)
            yield
        finally:
            self.compose("down", "--volumes", "--timeout", "0")

    @contextlib.contextmanager
    def under_sever(self, *options):
        """The logs are in lab/SERVICE/log."""
        command = ["sever", "wrap", "compose.yaml", "--out", "lab", "--json", *options]
        with subprocess.Popen(command, stdout=subprocess.PIPE, **self.options) as wrap:
            try:
                assert wrap.stdout.readline(), "the stack did not start"
                yield
            finally:
                wrap.terminate()
        assert wrap.returncode == 0

    def remove(self):
        """This fails if the user cannot delete something that a run has left."""
        self.run("rm", "-rf", self.path)
