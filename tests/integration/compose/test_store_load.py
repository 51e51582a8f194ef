"""Checks when `sever wrap --load` gives a Compose file with probes the clients of its store."""

import contextlib
import json
import subprocess
from pathlib import Path

import oci
from harness import PASS, sever, wait_until
from localhost import ctl, screen, wrap
from test_compose import SECRET, setup_function  # noqa: F401
from test_survey import has_recorded_client, prepare_wrap

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox", "redis-server", "etcd", "curl",
            "psql"]
HAS_CLIENTS = "--load reads and writes"
ONLY_PROBES = "--load sends only the stack's probes"
NO_LOSS = "if tested, no acknowledged write lost"
MARKER = "sever*k800000000"  # Sever writes this key again when it has noticed its deletion.


@contextlib.contextmanager
def edit_services():
    stack = json.loads(Path("compose.yaml").read_text())
    yield stack["services"]
    Path("compose.yaml").write_text(json.dumps(stack))


def read_nodes():
    state = subprocess.check_output(
        "curl -s --unix-socket ../out/severd.sock localhost/v1/run".split())
    return {node["name"]: node for node in json.loads(state).get("nodes", [])}


def await_requests(node, count, *outcomes):
    def total():
        requests = read_nodes().get(node, {}).get("requests", {})
        return sum(requests.get(name, 0) for name in outcomes)
    goal = total() + count
    wait_until(lambda: total() >= goal)


def await_writes(node="db"):
    wait_until(lambda: HAS_CLIENTS in screen())
    await_requests(node, 15, "served")


def read_verdict():
    return json.loads(Path("../out/journal.json").read_text())["verdict"]


def count_starts():
    return len(list(Path("../out").glob("**/db/log")))


def restart_db():
    ctl("restart db")
    ctl("wait ready")


def prepare_etcd():
    prepare_wrap()
    layers = [*oci.small(), oci.Layer().programs("etcd").directory("/data")]
    image = oci.write(Path("etcd").resolve(), "3", layers, Entrypoint=["etcd"], WorkingDir="/data")
    peers = ",".join(f"{name}=http://{name}:2380" for name in "abc")
    services = {name: {
        "image": image, "expose": ["2379"], "healthcheck": {"test": ["CMD-SHELL", "true"]},
        "command": f"--name {name} --initial-cluster {peers} --unsafe-no-fsync "
                   "--listen-client-urls http://0.0.0.0:2379 "
                   "--listen-peer-urls http://0.0.0.0:2380 "
                   f"--advertise-client-urls http://{name}:2379 "
                   f"--initial-advertise-peer-urls http://{name}:2380".split()} for name in "abc"}
    Path("compose.yaml").write_text(json.dumps({"services": services}))


def test_an_isolated_node_of_etcd_stops_serving_while_its_health_check_passes():
    prepare_etcd()
    with wrap("--load", "compose.yaml"):
        await_writes("a")
        ctl("isolate a")
        await_requests("a", 2, "refused", "unanswered")
        await_writes("b")
        wait_until(lambda: any(read_nodes()[name]["leader"] for name in "bc"))
        ctl("heal")
        await_writes("a")
    assert read_verdict()["audit"]["writes_checked"] > 0
    assert has_recorded_client()


def test_the_clients_log_in_with_the_password_of_the_stack():
    prepare_wrap("--appendfsync", "always", "--requirepass", "${PASSWORD}")
    with wrap("--load", "compose.yaml"):
        await_writes()
        restart_db()
    assert NO_LOSS in screen() and "only crashes" not in screen()
    assert read_verdict()["audit"]["writes_checked"] > 0
    assert SECRET not in screen() + Path("../out/replay.yaml").read_text()
    assert has_recorded_client()
    sever(PASS, "validate", "../out/replay.yaml")


def prepare_postgres():
    prepare_wrap()
    programs = max(Path("/usr/lib/postgresql").glob("*/bin/postgres")).parent
    server = oci.Layer().directory("/data", owner=(999, 999)).directory("/run/postgresql", 0o777)
    files = [programs / "postgres", programs / "initdb",
             *(programs.parent / "lib" / f"{name}.so" for name in ("plpgsql", "dict_snowball"))]
    for file in *files, f"/usr/share/postgresql/{programs.parent.name}":
        server.copy(file)
    image = oci.write(Path("postgres").resolve(), "15", [*oci.small(), server.libraries(*files)],
                      User="app", Env=[f"PATH={programs}:/bin"])
    script = ("test -d /data/db || { echo $$POSTGRES_PASSWORD >/tmp/password; "
              "initdb -N -U shop -A md5 --pwfile /tmp/password /data/db; "
              "echo host all all all md5 >>/data/db/pg_hba.conf; "
              "echo create database shop | postgres --single -D /data/db postgres; }; "
              "exec postgres -D /data/db -h '*' -c dynamic_shared_memory_type=mmap")
    Path("compose.yaml").write_text(json.dumps({"services": {"db": {
        "image": image, "command": ["sh", "-ec", script],
        "environment": {"POSTGRES_USER": "shop", "POSTGRES_PASSWORD": "${PASSWORD}"},
        "ports": [{"target": 5432, "published": "8000"}]}}}))


def test_postgresql_gets_a_schema_outside_the_database_of_the_application():
    prepare_postgres()
    with wrap("--load", "compose.yaml"):
        await_writes()
        assert "shop shop" not in ctl("lab exec db -- ps")
        restart_db()
    assert "a table in the schema" in screen() and NO_LOSS in screen()


def prepare_forgetful_redis(*options):
    prepare_wrap(*options)
    with edit_services() as services:
        services["db"]["entrypoint"] = [
            "sh", "-c", 'rm -rf /data/append*; exec redis-server "$$@"', "sh"]


def test_a_lost_write_fails_the_session():
    prepare_forgetful_redis()
    with wrap("--load", "compose.yaml", status=1):
        await_writes()
        restart_db()
    assert read_verdict()["audit"]["writes_lost"] > 0


def test_a_cache_may_lose_its_writes():
    prepare_wrap("--appendonly", "no")
    with wrap("--load", "compose.yaml"):
        await_writes()
        restart_db()
    assert NO_LOSS not in screen()


def test_a_store_that_refuses_all_writes_gets_only_probes():
    prepare_wrap("--min-replicas-to-write", "1")
    with wrap("--load", "compose.yaml"):
        restart_db()
    assert ONLY_PROBES in screen() and "NOREPLICAS" in screen()
    assert HAS_CLIENTS not in screen() and not has_recorded_client()


def test_a_store_that_refuses_every_login_gets_only_probes():
    prepare_wrap("--user", "default", "off")
    with wrap("--load", "compose.yaml"):
        restart_db()
    assert ONLY_PROBES in screen() and count_starts() == 2 and not has_recorded_client()


def test_a_job_leaves_the_store_its_clients():
    prepare_wrap()
    with edit_services() as services:
        services["once"] = {"image": services["db"]["image"], "entrypoint": ["busybox", "true"]}
    with wrap("--load", "compose.yaml"):
        await_writes()
        restart_db()
    assert NO_LOSS in screen()


def test_the_nodes_of_a_store_may_have_different_ports():
    prepare_wrap("--repl-diskless-sync-delay", "0")
    with edit_services() as services:
        services["copy"] = {
            "image": services["db"]["image"], "expose": ["7001"],
            "command": "--port 7001 --protected-mode no --replicaof db 7000".split()}
    with wrap("--load", "compose.yaml"):
        await_writes()
        await_writes("copy")
        ctl("restart copy")
        ctl("wait ready")
    assert read_verdict()["audit"]["writes_checked"] > 0 and not has_recorded_client()
    sever(PASS, "validate", "../out/replay.yaml")


def test_the_database_of_an_application_gets_no_writes():
    prepare_wrap("--requirepass", "${PASSWORD}")
    with edit_services() as services:
        services["app"] = {"image": services["db"]["image"], "expose": ["80"],
                           "entrypoint": ["busybox", "httpd", "-f"]}
    with wrap("--load", "compose.yaml"):
        wait_until(lambda: "Found Redis in db." in screen())
        restart_db()
    assert HAS_CLIENTS not in screen() and count_starts() == 1


def test_a_store_on_a_tmpfs_may_lose_its_writes():
    prepare_wrap()
    with edit_services() as services:
        services["db"]["tmpfs"] = ["/data"]
    with wrap("--load", "compose.yaml"):
        await_writes()
        restart_db()
    assert NO_LOSS not in screen() + Path("../out/replay.yaml").read_text()


def ask_redis(*words):
    command = "severctl lab exec db -- redis-cli -p 7000".split()
    return subprocess.check_output([*command, *words], text=True).strip()


def test_deleted_keys_are_not_lost_writes():
    prepare_wrap()
    with wrap("--load", "compose.yaml"):
        await_writes()
        wait_until(lambda: ask_redis("keys", MARKER))
        ask_redis("flushall")
        wait_until(lambda: ask_redis("keys", MARKER))
        restart_db()
    assert "deleted Sever's keys" in screen() and NO_LOSS not in screen()
    assert "but no workload" not in screen()


def test_the_clients_log_in_if_only_the_primary_has_a_password():
    prepare_wrap("--requirepass", "${PASSWORD}", "--repl-diskless-sync-delay", "0")
    with edit_services() as services:
        services["copy"] = {
            "image": services["db"]["image"], "expose": ["7000"],
            "command": "--port 7000 --protected-mode no --replicaof db 7000 "
                       "--masterauth ${PASSWORD}".split()}
    with wrap("--load", "compose.yaml"):
        await_writes()
        ctl("restart copy")
        ctl("wait ready")


def test_a_loss_that_the_settings_permit_only_warns():
    prepare_wrap("--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru")
    with wrap("--load", "compose.yaml"):
        await_writes()
        wait_until(lambda: int(ask_redis("dbsize")) >= 20)
        keys = set(ask_redis("keys", "*").split()) - set(ask_redis("keys", MARKER).split())
        ask_redis("del", *keys)  # A real eviction might also choose the marker.
        restart_db()
    assert "the store's settings permit this loss" in screen() and f"{NO_LOSS}:" not in screen()


def test_eviction_does_not_excuse_a_restart_that_loses_everything():
    prepare_forgetful_redis("--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru")
    with wrap("--load", "compose.yaml", status=1):
        await_writes()
        wait_until(lambda: ask_redis("keys", MARKER).split())
        await_writes()
        restart_db()
        await_writes()
        wait_until(lambda: ask_redis("keys", MARKER).split())
    assert read_verdict()["audit"]["writes_lost"] > 0
