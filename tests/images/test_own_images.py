"""Uses Sever's own container images as chaos/doc/INSTALL.md describes."""
import json
import os
import subprocess
from pathlib import Path

import pytest

from project import Project

SCRIPTS = Path(__file__).resolve().parents[2] / ".ci"
BUILD = Path(os.environ["SEVER_BUILD_DIR"])


@pytest.fixture(scope="module", autouse=True)
def archives():
    subprocess.check_call([SCRIPTS / "image", BUILD])


def test_a_compose_file_runs_in_the_container():
    project = Project("stale-pid")
    project.run("docker", "load", "--input", BUILD / "sever-image.tar")
    # The first two options only make the test's registry take the place of Docker Hub.
    registries = "/etc/containers/registries.conf"
    output = project.run(
        "docker", "run", "--network", "host", "-v", f"{registries}:{registries}", "--rm",
        "-v", f"{project.path}:/project", "-w", "/project", "-v", "sever-cache:/.cache",
        "--cap-add", "SYS_ADMIN", "--cap-add", "NET_ADMIN", "--device", "/dev/fuse",
        "--security-opt", "apparmor=unconfined",
        "sever", "sever", "run", "chaos.yaml", "--json", status=1)
    failed = [each["expectation"] for each in json.loads(output)["expectations"]
              if each["verdict"] == "fail"]
    assert failed == ["no node crashes"]
    assert "busybox" in project.run("docker", "run", "--rm", "-v", "sever-cache:/.cache", "sever",
                                    "sever", "images")
    project.remove()
