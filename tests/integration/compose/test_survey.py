"""Runs `sever try` and `sever wrap` on Compose files."""

import json
import os
from pathlib import Path

import oci
import yaml
from harness import PASS, also_as_nobody, sever, wait_until
from localhost import ctl, screen, wrap
from test_compose import setup_function, write_stack  # noqa: F401

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox", "redis-server", "curl"]


def play(*options):
    return sever(PASS, "try", "--json", "--out", "out", "--only", "kill all", *options,
                 "compose.yaml")


@also_as_nobody
def test_a_check_reaches_a_published_port_and_changes_no_file():
    write_stack("exec busybox httpd -f -p 7000 -h /shared", healthcheck={"disable": True},
                ports=[{"target": 7000, "published": "8080"}])
    play("--check", "curl localhost:8080/greeting | grep hello >page")
    assert not Path("page").exists()
    assert yaml.safe_load(Path("out/run-1.yaml").read_text())["probes"]["check"]["nodes"] == ["web"]


def test_a_check_changes_no_file_on_overlayfs_either():
    for name in "lower", "layers", "site":
        os.mkdir(name)
    Path("lower/greeting").write_text("hello")
    write_stack("exec busybox httpd -f -p 7000 -h /site", healthcheck={"disable": True},
                ports=[{"target": 7000, "published": "8080"}],
                volumes=[{"type": "bind", "source": os.path.abspath("site"), "target": "/site"}])
    script = ("mount -t tmpfs none layers; mkdir layers/upper layers/work; cp -r lower layers; "
              "mount -t overlay none site "
              "-o lowerdir=layers/lower,upperdir=layers/upper,workdir=layers/work; "
              'cp -r compose.yaml .env site; cd site; "$@"; test ! -e page')
    sever(PASS, "try", "--out", "out", "--only", "kill all", "--check",
          "curl localhost:8080/greeting | grep hello >page", "compose.yaml",
          before=["unshare", "-m" if os.geteuid() == 0 else "-rm", "sh", "-ec", script, "sh"])


def write_redis(*options, **keys):
    layers = [*oci.small(), oci.Layer().programs("redis-server", "redis-cli").directory("/data")]
    image = oci.write(Path("redis").resolve(), "7", layers, Entrypoint=["redis-server"],
                      WorkingDir="/data")
    # With the default, everysec, a kill loses the latest writes if the machine's disk is slow.
    command = ["--port", "7000", "--appendonly", "yes", "--appendfsync", "no", *options]
    db = {"image": image, "command": command, **keys}
    Path("compose.yaml").write_text(json.dumps({"services": {"db": db}}))


def test_commands_reach_a_published_port():
    write_redis("--protected-mode", "no", ports=[{"target": 7000, "published": "8000"}])
    assert play("--write", "redis-cli -p 8000 set {key} {value}",
                "--read", "redis-cli -p 8000 get {key}")["writes_checked"] > 0


def test_a_store_is_recognized_with_its_port_and_password():
    write_redis("--requirepass", "${PASSWORD}")
    result = play()
    assert result["store"] == "Redis" and result["writes_checked"] > 0


def prepare_wrap(*options):
    os.environ["SEVER_URL"] = f"unix:{os.getcwd()}/out/severd.sock"
    os.mkdir("project")
    os.rename(".env", "project/.env")
    os.chdir("project")
    write_redis("--protected-mode", "no", *options, ports=[{"target": 7000, "published": "8000"}])


def has_recorded_client():
    return "system" in yaml.safe_load(Path("../out/replay.yaml").read_text())["cluster"]


def test_a_load_passes_if_a_recognized_store_never_has_a_leader():
    prepare_wrap("--replicaof", "127.0.0.1", "7001")
    stack = json.loads(Path("compose.yaml").read_text())
    stack["services"]["db2"] = {**stack["services"]["db"], "ports": [], "expose": ["7000"]}
    Path("compose.yaml").write_text(json.dumps(stack))
    with wrap("--load", "compose.yaml"):
        wait_until(lambda: "Found Redis in db and db2." in screen())
        ctl("restart db")
        ctl("wait ready")
    assert not has_recorded_client()


def test_the_test_of_a_plain_wrap_gets_the_client_of_a_confirmed_store():
    prepare_wrap()
    with wrap("compose.yaml"):
        wait_until(lambda: "Found Redis in db." in screen())
        ctl("restart db")
    assert has_recorded_client()
    assert "no acknowledged write lost" in sever(PASS, "run", "../out/replay.yaml")


def test_a_check_finds_the_port_of_a_container():
    write_stack("busybox httpd -p 7001 -h /shared; exec busybox httpd -f -p 7000 -h /etc",
                healthcheck={"disable": True}, expose=["7000"])
    result = play("--check", "curl localhost:{port}/greeting")
    assert [node["node"] for node in result["map"] if node["takes_requests"]] == ["web"]
    probe = yaml.safe_load(Path("out/run-2.yaml").read_text())["probes"]["check"]
    assert "{address}:7001/greeting" in probe["shell"]
