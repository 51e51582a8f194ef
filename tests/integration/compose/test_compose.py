"""Runs sever's commands on a Compose file.

Debian 12 lacks Compose 2, so a stand-in prints the file, which is written as Compose would print
it. `make check-guests` and `make check-commands` use the real program.
"""

import json
import os
import shutil
import socket
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import oci
from harness import CANNOT_RUN, FAIL, PASS, also_as_nobody, sever

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox"]
SECRET = "canary-{name}-7f3a"
STAND_IN = """#!/bin/sh
[ "$2" = --help ] && exec echo --format
echo >>calls
. ./.env
variables=$(sed 's/^{//; s/}$//; s/-}/}/')
sed "s/^{/{$variables,/; s/[$]{PASSWORD}/$PASSWORD/g" "$2"
"""
SERVER = "exec nc -ll -p 7000 -e cat /shared/greeting"
FIXTURE_TEST = """import socket, pytest
from sever_cluster import cluster_fixture
cluster = cluster_fixture("compose.yaml")

@pytest.mark.parametrize("turn", range(2))
def test_greeting(cluster, turn):
    with socket.create_connection(tuple(cluster.address("web", 7000).split(":"))) as web:
        assert web.recv(100) == b"hello\\n"
    cluster.kill("web")
"""


def write_program(name, text):
    Path("bin", name).write_text(text)
    Path("bin", name).chmod(0o755)


def write_stack(script=SERVER, **keys):
    image = oci.write(Path("layout").resolve(), "small", oci.small())
    common = {"image": image, "volumes": [{"type": "volume", "source": "v", "target": "/shared"}]}
    services = {
        "prepare": {**common, "command": ["sh", "-c", "echo hello >/shared/greeting"]},
        "web": {**common, "command": ["sh", "-c", "echo password ${PASSWORD}; " + script],
                "depends_on": {"prepare": {"condition": "service_completed_successfully"}},
                "healthcheck": {"test": ["CMD-SHELL", "nc web 7000 | grep hello # ${PASSWORD}"]},
                **keys}}
    Path("compose.yaml").write_text(json.dumps({"services": services}))


def setup_function():
    os.mkdir("bin")
    write_program("docker-compose", STAND_IN)
    write_program("docker", "#!/bin/sh\nexit 1\n")
    Path(".env").write_text(f"PASSWORD={SECRET}\n")
    os.environ.update(PATH=f"{os.getcwd()}/bin:{os.environ['PATH']}", SEVER_IMAGE_TOOL="skopeo",
                      SEVER_IMAGE_CACHE=f"{os.getcwd()}/cache")


def test_init_writes_a_valid_experiment_and_keeps_an_existing_one():
    write_stack(mem_limit="1000")
    assert "sever run chaos.yaml" in sever(PASS, "init", "compose.yaml")
    assert "already exists" in sever(CANNOT_RUN, "init", "compose.yaml")
    assert "not a Compose file" in sever(CANNOT_RUN, "init", "chaos.yaml")
    Path("compose.override.yml").write_text("services: {}")
    sever(PASS, "init", "compose.yaml", "--out", "tests")
    assert '["../compose.yaml", "../compose.override.yml"]' in Path("tests/chaos.yaml").read_text()
    output = sever(PASS, "validate", "chaos.yaml", "tests", "compose.yaml")
    assert "3 valid" in output and "no effect in a lab: mem_limit" in output, output


def test_every_command_names_a_refused_key():
    write_stack(privileged=True, build={"context": "/app"})
    for command in "init", "wrap", "run", "validate", "test":
        assert "compose.yaml: services.web.privileged" in sever(CANNOT_RUN, command, "compose.yaml")
    assert not Path("chaos.yaml").exists()


def test_a_missing_or_failing_program_is_explained():
    write_stack()
    Path(".env").write_text("echo line 3 is wrong >&2; exit 1")
    output = sever(CANNOT_RUN, "run", "compose.yaml")
    assert "line 3 is wrong" in output and "docker compose config" in output, output
    write_program("docker-compose", "#!/bin/sh\necho This is version 1.\n")
    assert "version 2 or later" in sever(CANNOT_RUN, "run", "compose.yaml")


def test_a_secret_from_a_file_reaches_no_result():
    Path("pass$word").write_text("plum-4711\n")
    write_stack("echo uses $(cat /run/secrets/s); " + SERVER, secrets=[{"source": "s"}])
    model = json.loads(Path("compose.yaml").read_text())
    model["secrets"] = {"s": {"file": f"{os.getcwd()}/pass$$word"}}
    Path("compose.yaml").write_text(json.dumps(model))
    Path("e.yaml").write_text("{name: e, duration: 200ms, cluster: {compose: compose.yaml}, "
                              "expect: [no node crashes]}")
    sever(None, "run", "e.yaml", "--out", "out")
    assert "uses *********" in Path("out/web/log").read_text()
    assert subprocess.call(["grep", "-r", "plum-4711", "out"]) == 1


def await_greeting(address):
    """sever wrap prints its line when the nodes have started, which may be before they listen."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with suppress(ConnectionError), socket.create_connection(address.split(":"), 30) as client:
            if line := client.makefile().readline():
                return line
        time.sleep(0.05)


@also_as_nobody
def test_the_pytest_fixture_starts_a_stack_and_restarts_a_killed_service():
    write_stack("sleep 0.5; " + SERVER)
    shutil.copy(f"{os.environ['SEVER_SOURCE_DIR']}/examples/fixtures/sever_cluster.py", ".")
    Path("test_stack.py").write_text(FIXTURE_TEST)
    subprocess.run([sys.executable, "-m", "pytest", "test_stack.py"], check=True)


def test_wrap_publishes_ports_and_reports_one_that_is_taken():
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        write_stack("sleep 0.5; " + SERVER, ports=[{"target": 7000, "published": str(port)}])
        with subprocess.Popen(["sever", "wrap", "compose.yaml", "--json"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as wrap:
            try:
                line = wrap.stdout.readline()
                assert line, wrap.stderr.read()
                web, = (node for node in json.loads(line)["nodes"] if node["name"] == "web")
                assert await_greeting(web["published"]["7000"]) == "hello\n"
            finally:
                wrap.terminate()
            output = wrap.stderr.read()
        assert f"127.0.0.1:{port} does not lead to web" in output and "in use" in output, output
        assert wrap.returncode == 0


def test_a_recorded_stack_without_health_checks_or_http_warns():
    write_stack(healthcheck={"disable": True}, ports=[{"target": 7000}])
    with subprocess.Popen(["sever", "wrap", "compose.yaml", "--json", "--out", "out"], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as wrap:
        try:
            assert wrap.stdout.readline(), wrap.stderr.read()
            subprocess.run("severctl pause web --for 100ms --wait".split(), check=True)
        finally:
            wrap.terminate()
        assert "only crashes are checked" in wrap.stderr.read()
    assert "only crashes were checked" in sever(PASS, "run out/replay.yaml")


def test_a_failure_is_found_and_replayed_without_revealing_a_secret():
    write_stack("mkdir /lock || exit 9; " + SERVER)
    Path("chaos.yaml").write_text(
        "name: stale lock\nduration: 2s\ncluster: {compose: compose.yaml}\n"
        "timeline: [{at: 500ms, kill: web, for: 100ms}]\nexpect: [no node crashes]\n")
    output = sever(FAIL, "run", "chaos.yaml", "--search", "1", "--out", "out")
    assert Path("calls").read_text() == "\n", "a search must read the Compose file only once"
    output += sever(FAIL, "run", "out/seed-1/replay.yaml", "--out", "out/again")
    assert f"password {'*' * len(SECRET)}\n" in Path("out/again/web/log").read_text()
    assert "canary" not in output
    for path in Path("out").rglob("*"):
        assert not path.is_file() or b"canary" not in path.read_bytes(), path


def test_parts_merge_only_if_their_compose_files_agree():
    def search(seed, script):
        """Runs in a checkout of its own, whose path occurs in the Compose file."""
        checkout = Path(f"checkout-{seed}").resolve()
        checkout.mkdir()
        write_stack(f"echo {checkout}/x; {script}")
        Path("compose.yaml").rename(checkout / "compose.yaml")
        (checkout / ".env").write_text(f"PASSWORD={SECRET}-{seed}\n")
        (checkout / "chaos.yaml").write_text(
            "name: parts\nduration: 1s\ncluster: {compose: compose.yaml}\n"
            "expect: [no node crashes]\n")
        sever(PASS, "run", "chaos.yaml", "--search", 1, "--seed", seed, "--out", f"../parts/{seed}",
              cwd=checkout)
    for seed, script in (1, SERVER), (2, SERVER), (3, "echo changed; " + SERVER):
        search(seed, script)
    sever(PASS, "report parts/1 parts/2 --parts 2 --out same")
    assert "Compose" in sever(CANNOT_RUN, "report parts/2 parts/3 --parts 2 --out different")
