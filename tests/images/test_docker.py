"""Runs the same Compose files under Docker and under Sever, and compares what the programs see."""
import re
import subprocess
import tempfile

import pytest
from project import USER, Project, await_true
from stand_ins import HERE, debian, oci

OBSERVERS = ["plain", "changed", "named", "numbered", "sealed"]
# chaos/doc/IMAGES.md names each of these.
DIFFERENCES = {"added variables", "runs a new program"}


def await_finished(read_log, services):
    for service in services:
        await_true(lambda: "finished\n" in read_log(service), lambda: read_log(service))


def parse(read_log, services):
    return {(service, key): value for service in services
            for key, value in re.findall(r"^seen (.+?): (.*)$", read_log(service), re.M)}


def observe_docker(project, services, look=lambda: None):
    def read_log(service):
        # Compose 2.26 clears each line, even if its output is not a terminal.
        return project.compose("logs", "--no-log-prefix", service).replace("\033[2K", "")
    with project.under_docker():
        await_finished(read_log, services)
        look()
        project.compose("stop", *services)
        return parse(read_log, services)


def observe_sever(project, services, options=(), look=lambda: None):
    def read_log(service):
        return project.read(f"lab/{service}/log")
    with project.under_sever(*options):
        await_finished(read_log, services)
        look()
    return parse(read_log, services)


def push_observer():
    files = oci.Layer().copy(HERE / "stacks/observed/observe.sh", "/observe.sh").programs("flock")
    for name in "owned", "volume":
        files.directory(f"/srv/{name}", 0o2750, oci.APP)
        files.file(f"/srv/{name}/file", "text", 0o600, oci.APP)
    files.file("/srv/links/a").hard_link("/srv/links/b", "/srv/links/a")
    with open("/usr/bin/id", "rb") as program:
        files.file("/srv/bin/id", program.read(), 0o4755, oci.APP).libraries(program.name)
    with tempfile.TemporaryDirectory() as layout:
        image = oci.write(layout, "observer", [*debian(), files], Entrypoint=["/observe.sh"],
                          Cmd=["of the image"], Env=[oci.PATH, "KEPT=1", "REPLACED=1"],
                          WorkingDir="/srv", StopSignal="SIGINT", Volumes={"/srv/volume": {}})
        subprocess.check_call(["skopeo", "copy", "-q", "--dest-tls-verify=false", image,
                               "docker://localhost:5000/library/observer"])


@pytest.fixture(scope="module")
def under_docker():
    push_observer()
    return observe_docker(Project("observed"), OBSERVERS)


@pytest.mark.parametrize("options", [[], ["--disks"]], ids=["plain", "disks"])
@pytest.mark.parametrize("user", ["root", USER], ids=["root", "user"])
def test_programs_see_what_they_see_under_docker(under_docker, user, options):
    project = Project("observed", user)
    seen = observe_sever(project, OBSERVERS, options)
    different = sorted(key for key in {*seen, *under_docker}
                       if seen.get(key) != under_docker.get(key))
    print(f"{len(different)} of {len(under_docker)} observations differ.")
    for key in different:
        print(f"{key}: Docker has {under_docker.get(key)!r}, and Sever has {seen.get(key)!r}.")
    assert {name for _, name in different} == DIFFERENCES
    assert [path.name for path in (project.path / "settings").iterdir()] == ["file"]
    project.remove()


def test_the_images_user_can_change_mounted_files_without_root():
    project = Project("mounted", USER)
    private = project.path / "files/private"
    private.chmod(0o600)
    assert observe_sever(project, ["app"]) == {("app", "file"): "1000 original changed"}
    assert private.read_text() == "original\n"
    project.remove()


def test_servers_answer_as_under_docker():
    def ping_published_port():
        assert subprocess.check_output(["redis-cli", "-p", "16379", "ping"]) == b"PONG\n"
    expected = observe_docker(Project("servers"), ["client"], ping_published_port)
    assert len(expected) == 5 and all(expected.values())
    for user in "root", USER:
        project = Project("servers", user)
        assert observe_sever(project, ["client"], look=ping_published_port) == expected
        project.remove()


def test_an_adopted_stack_has_names_and_logs():
    project = Project("sentinel")
    with project.under_docker("primary", "replica"):
        project.sever("run", "adopted.yaml", "--out", "run")
    assert project.read("run/replica/log").count("Ready to accept connections") >= 1
    assert "Connection with replica" in project.read("run/primary/log")
    assert "Redis is starting" not in project.read("run/primary/log")
    assert "\0" not in project.read("run/primary/log")
