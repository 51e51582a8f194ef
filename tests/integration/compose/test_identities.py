"""Checks that `sever try` groups the stores of a stack by identity, and awaits replication."""

import json
from pathlib import Path

import oci
import pytest
import yaml
from harness import CANNOT_RUN, PASS, sever
from test_compose import setup_function  # noqa: F401

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox", "curl"]
# A shared volume stands in for replication. No write succeeds if `setup` has preceded the join.
SYSTEM = {"name": "MyDB", "port": 7000,
          "keys_client": {"on_node": True, "setup": "test -e /data/joined || >/data/early",
                          "write": "cd /data && test ! -e early && echo {value} >new{value} && "
                                   "mv new{value} k{key}",
                          "read": "cat /data/k{key} 2>/dev/null || true"},
          "detect": {"images": ["mydb"], "identify": ["sh", "-c", 'curl -sf "$HOST:$PORT/id"']}}

JOINED = ">/data/joined; echo shop-source >id"


def try_stack(status, detect=None, **scripts):
    image = oci.write(Path("mydb").resolve(), "1", [*oci.small(), oci.Layer().directory("/www")])
    services = {name: {
        "image": image, "container_name": f"shop-{name}", "expose": ["7000"],
        "environment": {"GROUP": "shop/stock"},
        "command": ["sh", "-c", f"cd /www; echo 7000 >id; {script}; exec httpd -f -p 7000"],
        "volumes": [{"type": "volume", "source": "data", "target": "/data"}]}
        for name, script in scripts.items()}
    Path("compose.yaml").write_text(json.dumps({"services": services}))
    Path("mydb.yaml").write_text(json.dumps(SYSTEM | {"detect": SYSTEM["detect"] | (detect or {})}))
    output = sever(status, "try", "--store", "./mydb.yaml", "--only", "kill all", "--out", "out",
                   "compose.yaml")
    return " ".join(output.split())


def test_a_replica_that_names_its_source_late_is_joined_but_an_equal_port_joins_nothing():
    output = try_stack(PASS, other="true", source="true",
                       replica="(sleep 2; >/data/joined; echo shop-source:7000 >id) & true")
    assert "nothing checks the data of other, which runs a separate store" in output
    cluster = yaml.safe_load(Path("out/run-1.yaml").read_text())["cluster"]
    assert list(cluster["without_clients"]) == ["other"]
    assert "did not report one identity" not in output


def test_nodes_that_only_their_settings_join_get_a_warning():
    output = try_stack(PASS, {"joins": ["$GROUP"]}, a=">/data/joined", b="true")
    assert "a and b did not report one identity at the start" in output


def test_replication_is_awaited_before_the_setup_and_after_a_fault():
    # Only the node's undeclared port has the answer, and that appears late.
    formed = ["sh", "-c", 'curl -sf "$HOST:$2/joined" && echo "$@"', "formed"]
    output = try_stack(PASS, {"formed": formed}, replica="echo shop-source >id; httpd -p 8008 "
                       "-h /data", source="(sleep 4; >/data/joined) & true")
    assert "as configured again" not in output and "weakened" not in output
    assert Path("out/run-1/replica/formed.log").read_text() == 2 * "7000 8008\n"


@pytest.mark.parametrize("program, warning", [
    ("false", "replication was not as configured 30 s after the start"),
    ("no-such-program", "could not ask whether replication is as configured")])
def test_a_failing_check_of_replication_only_warns(program, warning):
    output = try_stack(PASS, {"formed": [program]}, source="true", replica=JOINED)
    assert warning in output and "as configured again" not in output


def test_a_stack_that_does_not_start_gets_the_error_of_its_run():
    output = try_stack(CANNOT_RUN, source="true", replica="echo no licence; exit 1")
    assert "could not ask the stores whether they form one cluster" in output
    assert "no licence" in output
