"""Runs `sever try` on Compose files."""

import json
from pathlib import Path

import oci
import yaml
from harness import PASS, sever
from test_compose import setup_function, write_stack  # noqa: F401

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox", "redis-server", "curl"]


def play(*options):
    return sever(PASS, "try", "--json", "--out", "out", "--only", "kill all", *options,
                 "compose.yaml")


def test_a_check_reaches_a_published_port():
    write_stack("exec busybox httpd -f -p 7000 -h /shared", healthcheck={"disable": True},
                ports=[{"target": 7000, "published": "8080"}])
    play("--check", "curl localhost:8080/greeting | grep hello")
    assert yaml.safe_load(Path("out/run-1.yaml").read_text())["probes"]["check"]["nodes"] == ["web"]


def write_redis(*options, **keys):
    layers = [*oci.small(), oci.Layer().programs("redis-server").directory("/data")]
    image = oci.write(Path("redis").resolve(), "7", layers, Entrypoint=["redis-server"],
                      WorkingDir="/data")
    db = {"image": image, "command": ["--port", "7000", "--appendonly", "yes", *options], **keys}
    Path("compose.yaml").write_text(json.dumps({"services": {"db": db}}))


def test_commands_reach_a_published_port():
    write_redis("--protected-mode", "no", ports=[{"target": 7000, "published": "8000"}])
    assert play("--write", "redis-cli -p 8000 set {key} {value}",
                "--read", "redis-cli -p 8000 get {key}")["writes_checked"] > 0


def test_a_store_is_recognized_with_its_port_and_password():
    write_redis("--requirepass", "${PASSWORD}")
    result = play()
    assert result["store"] == "Redis" and result["writes_checked"] > 0
