"""Tests the experiments that `sever init` writes for the stores of a Compose file."""

import json
import os
import subprocess
from pathlib import Path

import oci
import yaml
from harness import CANNOT_RUN, FAIL, PASS, skip, sever
from test_compose import SECRET, setup_function  # noqa: F401

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox", "redis-server"]


def init(**services):
    """Returns the output, and the text of each store's experiment."""
    Path("compose.yaml").write_text(json.dumps({"services": services}))
    output = sever(PASS, "init", "compose.yaml")
    return output, {path.stem[len("chaos-"):]: path.read_text() for path in Path().glob("chaos-*")}


def system_of(text):
    return yaml.safe_load(text)["cluster"]["system"]


def test_each_store_gets_a_valid_experiment_without_its_password():
    output, files = init(
        app={"image": "shop", "ports": [{"target": 80}]},
        db={"image": "postgres:16", "environment": {"POSTGRES_PASSWORD": "${PASSWORD}",
                                                    "PGPORT": "5433"}},
        backup={"image": "postgres:16", "command": ["sh", "-c", "pg_dump -U postgres; sleep 1d"]},
        cache={"image": "docker.io/valkey/valkey:8"},
        shard={"image": "redis", "command": ["--cluster-enabled", "yes"]})
    assert {name: system_of(text) for name, text in files.items()} == {
        "db": {"from": "postgres", "nodes": ["db"], "port": 5433},
        "cache": {"from": "valkey", "nodes": ["cache"]}}
    assert "Found PostgreSQL in db" in output and "assumes that it is a cache" in output
    assert "backup has the image of PostgreSQL" in output and "--cluster-enabled" in output
    assert all("power-off" in text and "canary" not in text for text in files.values())
    assert yaml.safe_load(files["cache"])["expect"] == ["serves again"]
    assert "3 valid" in sever(PASS, "validate", ".")


def test_a_worker_gets_valid_checks_in_comments():
    output, _ = init(app={"image": "shop", "ports": [{"target": 80}]},
                     mail={"image": "shop",
                           "depends_on": {"bus": {"condition": "service_started"}}},
                     migrate={"image": "shop"}, bus={"image": "bus"}, cache={"image": "redis"})
    assert "Found no port for mail." in output
    text = Path("chaos.yaml").read_text()
    assert text.index("#   job:") < text.index("# - traffic")
    for start in "probes:", "  job:", "- traffic":
        text = text.replace(f"# {start}", start)
    assert yaml.safe_load(text)["probes"]["job"]["nodes"] == ["mail"]
    assert yaml.safe_load(text)["expect"][-1] == "traffic resumes from mail within 30s"
    Path("chaos.yaml").write_text(text)
    sever(PASS, "validate", "chaos.yaml")


def test_a_store_may_be_built_or_started_by_a_script():
    Path("Dockerfile").write_text("FROM postgres:16\nCOPY schema.sql /docker-entrypoint-initdb.d\n")
    Path("run.sh").write_text("prepare\n/usr/local/bin/docker-entrypoint.sh redis-server\n")
    Path("cache").write_text('FROM redis\nCMD ["redis-server", "/etc/redis.conf"]\n')
    Path("backup").write_text('FROM postgres\nCMD ["pg_dump", "-U", "postgres"]\n')
    _, files = init(
        built={"build": {"context": os.getcwd()}},
        **{name: {"build": {"context": os.getcwd(), "dockerfile": name}}
           for name in ("cache", "backup")},
        inline={"image": "redis", "command": ["sh", "-ec", "prepare && exec redis-server"]},
        mounted={"image": "redis", "entrypoint": ["sh", "/run.sh"], "volumes": [
            {"type": "bind", "source": f"{os.getcwd()}/run.sh", "target": "/run.sh"}]},
        router={"image": "mongo", "command": ["mongos", "--configdb", "rs/a"],
                "ports": [{"target": 27017}]},
        script={"image": "redis", "entrypoint": ["/start.sh"], "ports": [{"target": 6379}]},
        sentinel={"image": "redis", "command": ["redis-sentinel"], "ports": [{"target": 26379}]})
    assert sorted(files) == ["built", "cache", "inline", "mounted", "script"]


def test_an_image_of_another_name_is_a_store_if_it_has_the_port_the_password_and_a_volume():
    def service(port, variable, volume=None, path="/d"):
        return {"image": "corp/own", "ports": [{"target": port}], "environment": {variable: "x"},
                "volumes": [{"type": "volume", "source": volume, "target": path}] if volume else []}

    _, files = init(db=service(5432, "POSTGRES_PASSWORD", "a"),
                    pool=service(5432, "POSTGRES_PASSWORD"),
                    app=service(80, "POSTGRES_PASSWORD", "b"),
                    inner=service(9187, "POSTGRES_PASSWORD", "e", "/var/lib/postgresql/data"),
                    client=service(80, "POSTGRES_PASSWORD", "f", "/var/run/postgresql"),
                    one=service(3306, "MYSQL_ROOT_PASSWORD", "c"),
                    two=service(3306, "MARIADB_ROOT_PASSWORD", "d"))
    assert {name: system_of(text)["from"] for name, text in files.items()} == {
        "db": "postgres", "inner": "postgres", "one": "mysql", "two": "mariadb"}


def test_a_standby_is_found_by_its_script_and_a_backup_is_no_store():
    Path("standby.sh").write_text('until pg_basebackup -R \\\n -h "$SOURCE"; do sleep 1; done\n'
                                  "exec docker-entrypoint.sh postgres\n")
    mount = {"type": "bind", "source": f"{os.getcwd()}/standby.sh", "target": "/standby.sh"}
    _, files = init(
        main={"image": "postgres"}, other={"image": "postgres"},
        copy={"image": "postgres", "entrypoint": ["sh", "/standby.sh"], "volumes": [mount],
              "environment": {"SOURCE": "main"}},
        dump={"image": "postgres", "command": ["sh", "-c", "pg_dump -h main -U postgres postgres"]})
    assert sorted(sorted(system_of(text)["nodes"]) for text in files.values()) == [
        ["copy", "main"], ["other"]]


def test_equal_images_are_replicas_only_if_their_settings_say_so():
    Path("second.conf").write_text("# replicaof queue 6379\nreplicaof primary.internal 6379\n")
    mount = {"type": "bind", "source": f"{os.getcwd()}/second.conf", "target": "/r.conf"}
    _, files = init(
        first={"image": "redis", "command": ["redis-server", "--slaveof", "main", "6379"]},
        second={"image": "redis", "command": ["redis-server", "/r.conf"], "volumes": [mount]},
        main={"image": "redis", "hostname": "primary.internal", "command": ["--appendonly", "yes"]},
        queue={"image": "redis", "command": ["--appendonly", "no"]})
    assert {name: sorted(system_of(text)["nodes"]) for name, text in files.items()} == {
        "first": ["first", "main", "second"], "queue": ["queue"]}
    assert "partition" in files["first"] and "is a cache" not in files["first"]
    assert "separate stores" in files["queue"] and "is a cache" in files["queue"]
    assert "3 valid" in sever(PASS, "validate", ".")


def test_clusters_are_recognized_by_an_option_or_by_the_url_of_their_drives():
    galera = {"image": "mariadb:11", "command": ["--wsrep_cluster_address=gcomm://g1,g2"]}
    minio = {"image": "minio/minio",
             "command": ["server", "--address", ":9100", "http://m{1...2}/data{1...2}"]}
    _, files = init(g1=galera, g2=galera, alone={"image": "mariadb"}, m1=minio, m2=minio,
                    files={"image": "minio/minio", "command": ["server", "/data"]})
    assert {name: system_of(text) for name, text in files.items()} == {
        "g1": {"from": "galera", "nodes": ["g1", "g2"]},
        "alone": {"from": "mariadb", "nodes": ["alone"]},
        "m1": {"from": "minio", "nodes": ["m1", "m2"], "port": 9100},
        "files": {"from": "minio", "nodes": ["files"]}}
    assert "5 valid" in sever(PASS, "validate", ".")


def test_equal_names_of_replica_sets_join_only_services_that_are_named_together():
    member = {"image": "mongo", "command": ["--replSet", "rs0"]}
    _, files = init(
        users=member, orders1=member, orders2=member,
        app={"image": "shop", "environment": {"USERS": "mongodb://users/",
                                              "ORDERS": "mongodb://orders1:27017,orders2/"}},
        db={"image": "postgres", "command": ["-c", "fsync=on", "-c", "port=5433"]})
    assert {name: system_of(text)["nodes"] for name, text in files.items()} == {
        "users": ["users"], "orders1": ["orders1", "orders2"], "db": ["db"]}
    assert system_of(files["db"])["port"] == 5433


def test_the_client_of_minio_reports_an_error_as_one_complete_line():
    system = Path(os.environ["SEVER_SOURCE_DIR"], "chaos/systems/minio.yaml")
    client = yaml.safe_load(system.read_text())["client"]
    response = "<Error><Code>Denied</Code><Message>No.</Message></Error>\nHTTP 403"
    result = subprocess.run(
        ["sh", "-c", f"curl() {{ cat >/dev/null; printf %s '{response}'; }}; {client['setup']}"],
        env=os.environ | client["environment"], capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (1, "Denied: No. HTTP 403\n")


def test_nothing_is_written_if_one_file_exists():
    Path("chaos-db.yaml").write_text("mine")
    Path("compose.yaml").write_text(json.dumps({"services": {"db": {"image": "postgres"}}}))
    assert "chaos-db.yaml: this file already exists" in sever(CANNOT_RUN, "init", "compose.yaml")
    assert not Path("chaos.yaml").exists() and Path("chaos-db.yaml").read_text() == "mine"


def test_a_lost_write_names_the_setting_and_its_replay_has_no_password():
    if not os.access("/dev/fuse", os.W_OK):
        skip("this needs permission to open /dev/fuse")
    layers = [*oci.small(), oci.Layer().programs("redis-server").directory("/data")]
    image = oci.write(Path("redis").resolve(), "7", layers, Entrypoint=["redis-server"],
                      WorkingDir="/data")
    _, files = init(db={"image": image, "command": [
        "--appendonly", "yes", "--appendfsync", "no", "--requirepass", "${PASSWORD}"]})
    experiment = yaml.safe_load(files["db"])
    experiment["nemesis"] = {"faults": ["kill"], "interval": "100ms", "quiet": "500ms"}
    experiment["timeline"] = [{"at": "1s", "power-off": "db", "for": "100ms"}]
    Path("short.yaml").write_text(yaml.safe_dump(experiment | {"duration": "3s"}))
    result = sever(FAIL, "run", "short.yaml", "--out", "run", "--json")
    assert any("appendfsync always" in warning for warning in result["warnings"]), result
    assert "driver: redis" in Path("run/replay.yaml").read_text()
    assert subprocess.call(["grep", "-rF", "--exclude-dir=data", SECRET, "run"]) == 1


def test_the_variables_of_an_image_apply_only_to_it_and_other_stores_are_named():
    shared = {"REDIS_AOF_ENABLED": "yes", "REDIS_PORT_NUMBER": "7000"}
    output, files = init(
        official={"image": "redis", "environment": shared}, usual={"image": "bitnami/redis"},
        off={"image": "bitnami/redis", "environment": shared | {"REDIS_AOF_ENABLED": "no"}},
        events={"image": "localhost:5000/apache/kafka:3"}, page={"image": "kafka-ui"})
    assert {name: ("is a cache" in text, system_of(text).get("port"))
            for name, text in files.items()} == {
        "official": (True, None), "usual": (False, None), "off": (True, 7000)}
    assert "Nothing checks the data of events, but 'sever try --store kafka'" in output
    assert "data of page" not in output


def find_variables(*options, **services):
    """Returns the variables of the client that a try would use, or else the reason for none."""
    Path("compose.yaml").write_text(json.dumps({"services": services}))
    return " ".join(sever(CANNOT_RUN, "try", "--set", "x=1", *options, "compose.yaml").split())


def kafka(image, prefix, roles, voters):
    return {"image": image, "environment": {f"{prefix}_PROCESS_ROLES": roles,
                                            f"{prefix}_CONTROLLER_QUORUM_VOTERS": voters}}


def test_a_try_finds_the_brokers_of_kafka_and_prefers_them_to_their_coordinator():
    for image, prefix in [("apache/kafka:4.1.0", "KAFKA"), ("apache/kafka-native", "KAFKA"),
                          ("confluentinc/cp-kafka", "KAFKA"), ("bitnami/kafka", "KAFKA_CFG")]:
        services = {name: kafka(image, prefix, roles, "1@a:9093,2@c:9093") for name, roles in
                    {"a": "broker,controller", "b": "broker", "c": "controller"}.items()}
        services["job"] = {"image": image, "command": ["kafka-topics", "--create"]}
        assert "acks=all, replicas=2" in find_variables(**services)
    broker = {"image": "bitnami/kafka", "environment": {"KAFKA_CFG_ZOOKEEPER_CONNECT": "zk:2181"}}
    assert "acks=all" in find_variables(zk={"image": "zookeeper"}, broker=broker)
    services["db"] = {"image": "postgres"}
    assert "it has none" in find_variables(**services)
    assert "acks=all" in find_variables("--store", "kafka", **services)
    assert "acks=all" in find_variables("--store", "b", **services)
    single = kafka("apache/kafka", "KAFKA", "broker,controller", "1@localhost:9093")
    assert "kafka (a), kafka (b)" in find_variables("--store", "none", a=single, b=single)


def test_a_driver_and_a_client_try_the_logins_in_turn():
    command = 'redis-cli -h {address} --no-auth-warning -e -a "$SEVER_PASSWORD" '
    client = {"ready": command + "ping", "add": command + "sadd s {value}",
              "final": command + "smembers s"}
    logins = [{"password": word} for word in ("wrong", "right", "unused")]
    for system in {"from": "redis"}, {"port": 6379, "client": client}:
        Path("e.yaml").write_text(json.dumps({
            "name": "logins", "duration": "500ms", "expect": ["serves again"],
            "workload": {"kind": "set", "clients": 1, "rate": 10},
            "cluster": {"network": "lab", "nodes": 1, "system": system | {"login": logins},
                        "command": "redis-server --requirepass right"}}))
        assert "and the cluster is empty" in sever(None, "run", "e.yaml")
