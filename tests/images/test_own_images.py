"""Uses Sever's own container images as chaos/doc/INSTALL.md and the release workflow do."""
import io
import json
import os
import subprocess
import tarfile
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


def copy_with_architecture(source, target, architecture):
    with tarfile.open(source) as original, tarfile.open(target, "w") as copy:
        for entry in original:
            content = original.extractfile(entry).read()
            if entry.name == "config.json":
                content = json.dumps({**json.loads(content), "architecture": architecture}).encode()
            entry.size = len(content)
            copy.addfile(entry, io.BytesIO(content))


def test_a_release_has_one_image_for_both_processors(tmp_path):
    version = subprocess.check_output(["severd", "--version"], text=True).split()[1]
    for name in "sever", "severd":
        for machine, architecture in ("x86_64", "amd64"), ("aarch64", "arm64"):
            copy_with_architecture(BUILD / f"{name}-image.tar",
                                   tmp_path / f"{name}-image-{machine}.tar", architecture)
    subprocess.check_call([SCRIPTS / "push-images", tmp_path, "localhost:5000/Owner", version])
    for name in "sever", "severd":
        index = json.loads(subprocess.check_output(
            ["skopeo", "inspect", "--raw", "--tls-verify=false",
             f"docker://localhost:5000/owner/{name}:{version}"]))
        assert sorted(each["platform"]["architecture"] for each in index["manifests"]) == \
            ["amd64", "arm64"]
