"""Runs `severctl --kube` against a mock API server and mock hosts."""
import json
import os
import shutil
import ssl
import subprocess
import threading
import time

import kubernetes_mock
from harness import wait_until

REQUIRES = ["openssl"]
KEY = ("rulesets", "shop", "severctl")
SEVERCTL = shutil.which("severctl")
store = kubernetes_mock.Store()
hosts = {"h1": {}, "h2": {}}  # A host that is listed reports, and adds these keys to its report.

# This stand-in records its arguments. As a proxy, it links its socket's path to the mock's socket.
KUBECTL = """#!/bin/sh
echo "$*" >>calls
case "$*" in
*missing*) exit 1 ;;
config*) printf shop ;;
*slow*) ln -s "$PWD/api" "$3"; echo $$ >pid.new; mv pid.new pid; exec sleep 60 ;;
*) ln -s "$PWD/api" "$3"; echo $$ >pid; echo Starting; exec sleep 60 ;;
esac
"""


def add_pod(name, host, app, **spec):
    store.put(("pods", "shop", name), {
        "metadata": {"labels": {"app": app}}, "spec": {"nodeName": host, **spec},
        "status": {"phase": "Running", "podIPs": [{"ip": "10.0.0.1"}]}})


def report(resource, host):
    pods = [{"name": key[2], "uid": pod["metadata"]["uid"], "state": "adopted",
             "process": "running"} for key, pod in store.objects.items()
            if key[0] == "pods" and pod["spec"]["nodeName"] == host]
    return {"generation": resource["metadata"]["generation"], "pods": pods, "contacts": {},
            **hosts[host],
            "refresh": resource["metadata"].get("annotations", {}).get(
                "sever.internal/refresh", "")}


def play_hosts():
    with store.changed:
        while True:
            resource = store.objects.get(KEY)
            if resource:
                old = resource.get("status", {}).get("hosts", {})
                new = {**old, **{host: report(resource, host) for host in list(hosts)}}
                if new != old:
                    store.put(KEY, {**resource, "status": {"hosts": new}})
            store.changed.wait()


def start(words, **options):
    return subprocess.Popen([SEVERCTL, "--kube", *words.split()], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)


def ctl(words, *expected, status=0, **options):
    process = start(words, **options)
    output = process.communicate()[0]
    assert process.returncode == status and all(e in output for e in expected), (words, output)
    return output


def spec():
    return store.objects[KEY]["spec"]


def names(key):
    return sorted(rule["name"] for rule in spec()[key])


def fail(match, status):
    with store.changed:
        store.control("fail", {"match": match, "status": status})


def test_an_adoption_names_a_group_and_ports_of_the_hosts():
    selector = ",".join(["app=other"] * 7)
    add_pod("other", "h1", "other")
    ctl("adopt statefulset/db --host-port 4318,8125")
    ctl(f"cut db-0->{selector}", "write group/NAME", status=2)
    ctl("cut db-0 group/long", "matches no adopted pod", status=1)
    ctl("adopt app=db app=other --name long", "one target", status=2)
    ctl("adopt --host-port 4318", "and a target", status=2)
    ctl(f"adopt {selector} --name long")
    ctl("split db-0 / group/long")
    assert spec()["groups"] == [{"name": "group/long", "selector": selector}]
    ctl(f"release {selector}")
    assert (spec()["groups"], spec()["partitions"], spec()["host_ports"]) == ([], [], [4318, 8125])


def test_commands_change_the_resource_and_show_all_hosts():
    ctl("status", "nothing is adopted")
    ctl("cut db-0 db-1", "run severctl --kube adopt", status=1)
    ctl("adopt statefulset/db", "db-0  adopted  running  h1    10.0.0.1", "db-2")
    assert spec() == {"pods": [{"selector": "app=db,app in (db,x)", "target": "statefulset/db"}]}
    ctl("split db-0 / db-1,db-2 --for 30s", "for 30s: 4 links cut (ruleset 2)")
    split = spec()["partitions"][0]
    assert split["for_ns"] == 30e9 and abs(split["set_at_ns"] - time.time_ns()) < 20e9
    ctl("isolate db-1")
    ctl("delay db-0<->* 50ms --for 1h")
    assert spec()["partitions"][0] == split and spec()["partitions"][1]["isolate"] == "db-1"
    ctl("faults set latency-1 delay=70ms")
    fault = spec()["faults"][0]
    assert fault["delay_ns"] == 70e6 and 3500e9 < fault["for_ns"] < 3600e9
    for host in hosts.values():
        host.update(links=[{"link": "db-0->db-1", "units": 2, "dropped": {"cut": 3}}],
                    faults=[{"name": "latency-1", "touched": 4}])
    links = {link["link"]: link for link in json.loads(ctl("links --json"))["links"]}
    assert links["db-0->db-1"]["dropped"]["cut"] == 6 and links["db-0->db-1"]["faults"]
    assert not links["db-0->world"]["faults"]
    assert json.loads(ctl("faults --json"))["faults"][0]["touched"] == 8
    ctl("status", "3 pods on 2 hosts, 1 fault", "split-1 in ", "h2: up to date")
    ctl("cut db-0 db-9", "there is no node 'db-9'", status=1)
    ctl("timeout db-0 db-1 1s", "only a packet fault", status=1)
    for words in ("lab up a b", "routes", "clock db-0 +1s", "capture", "doctor", "nodes add x"):
        ctl(words, "is not available on Kubernetes", status=1)
    ctl("heal", "healed split-1, isolate-1")
    ctl("cut db-0 world --for 1ns")  # It has expired before any host can report it.
    ctl("cut db-0 db-1 --for 100ms --wait")
    ctl("partitions", "no partitions")
    ctl("release")
    assert KEY not in store.objects


def test_an_old_daemon_set_matters_only_with_a_rule_and_a_service():
    store.put(("endpointslices", "shop", "db"), {
        "metadata": {"labels": {"kubernetes.io/service-name": "db"}},
        "addressType": "IPv4", "endpoints": [{"addresses": ["10.0.0.1"]}]})
    store.put(("services", "shop", "db"), {"metadata": {}, "spec": {"clusterIPs": ["10.96.0.5"]}})
    hosts["h2"]["contacts"] = None
    ctl("adopt statefulset/db")
    assert "too old" not in ctl("status")
    ctl("isolate db-0")
    ctl("status", "severd on host h2 is too old")
    store.put(("endpointslices", "shop", "db"), None)
    assert "too old" not in ctl("status")


def test_targets_are_adopted_released_or_refused():
    add_pod("web-x", "h2", "web")
    add_pod("agent", "h2", "agent", hostNetwork=True)
    ctl("adopt db", "write statefulset/NAME", status=1)
    ctl("adopt deployment/db", "there is no deployment/db in namespace shop", status=1)
    ctl("adopt app=none", "selects no pod", status=1)
    ctl("adopt app=db app=agent", "cannot adopt pod agent", "hostNetwork", status=1)
    ctl("adopt app=db -n other", "selects no pod in namespace other", status=1)
    ctl("status -n ../x", "not a valid name", status=2)
    assert KEY not in store.objects
    ctl("adopt sts/db pod/web-x statefulset.apps/db", "web-x")
    assert len(spec()["pods"]) == 2
    for words in ("cut db-0 web-x", "cut db-0 db-1", "loss web-x db-0 5%", "loss db-1 db-0 5%"):
        ctl(words)
    ctl("release db-0", "name one such as sts/db", status=1)
    ctl("release pod/web-x")
    assert (names("partitions"), names("faults")) == (["cut-2"], ["loss-2"])
    store.put(("pods", "shop", "db-1"), None)
    ctl("adopt", "db-1  absent")
    ctl("faults", "has no pod")
    ctl("status", "no selected pod is named db-1")
    store.put(KEY, kubernetes_mock.merge(store.objects[KEY], {"spec": {"typo": 1}}))
    ctl("heal", "spec.typo", status=1)
    ctl("release statefulset/db")
    assert KEY not in store.objects


def test_a_host_that_fails_or_is_silent_is_named():
    del hosts["h2"]
    ctl("adopt app=db --host-timeout 1s", "h2", "not reported", "sever.yaml", status=1)
    assert KEY not in store.objects
    hosts["h2"] = {}
    ctl("adopt app=db")
    hosts["h2"] = {"problem": "severd has stopped"}
    ctl("cut db-0 db-1", "the change is stored, but host h2 reports: severd has stop", status=1)
    hosts["h2"] = {"lapses": 1, "notes": ["severd restarted"]}
    ctl("adopt", "h2: severd restarted", "1 fail-open interval")
    ctl("heal")
    del hosts["h2"]
    for words in ("adopt app=db", "heal"):  # These change nothing, and the old reports look fine.
        ctl(f"{words} --host-timeout 200ms", "h2", "not reported", status=1)
    ctl("status --host-timeout 500ms", "h2: it has not reported", status=1)
    fail("PATCH", 403)
    ctl("links", "warning: the hosts' reports may be out of date")
    ctl("release --host-timeout 500ms", "the release is stored, but", "h2", status=1)
    assert KEY not in store.objects


def test_concurrent_changes_are_all_kept():
    ctl("adopt app=db")
    processes = [start("cut db-0 db-1") for _ in range(6)]
    assert all(p.communicate()[0].startswith("cut ") for p in processes)
    assert names("partitions") == [f"cut-{i}" for i in range(1, 7)]


def test_watch_shows_changes_and_warnings():
    ctl("adopt app=db")
    with start("watch") as watch:
        try:
            watch.stdout.readline()
            ctl("cut db-0 db-1 --for 1h")
            assert any("cut-1 set" in line for line in watch.stdout)
            hosts["h1"] = {"notes": ["severd restarted"]}
            with store.changed:
                store.control("drop", {"compact": True})
            assert any("h1: severd restarted" in line for line in watch.stdout)
            add_pod("db-9", "h2", "db")
            assert any("pod db-9: adopted on h2" in line for line in watch.stdout)
        finally:
            watch.terminate()
    assert watch.returncode == 0


def is_running(pid):
    try:
        with open(f"/proc/{pid}/stat") as stat:
            return stat.read().split()[2] != "Z"
    except OSError:
        return False


def test_kubectl_gets_its_options_and_does_not_outlive_severctl():
    ctl("status", "needs kubectl", status=3, env={"PATH": "/nonexistent"})
    ctl("status --context missing", "no usable context", status=3)
    fail("rulesets", 404)
    ctl("status", "install Sever with kubectl apply", status=3)
    fail("rulesets", 403)
    ctl("status", "administrator", status=1)
    os.remove("calls")
    ctl("status --kubeconfig file --context prod", "in namespace shop")
    with open("calls") as calls:
        assert [c.endswith(" --kubeconfig file --context prod\n") for c in calls] == [True] * 2
    for context in ("slow", "ready"):  # severctl is killed while kubectl starts, and afterwards.
        os.remove("pid")
        with start(f"watch --context {context}") as process:
            wait_until(lambda: os.path.exists("pid"))
            if context == "ready":
                process.stdout.readline()
            process.kill()
        with open("pid") as file:
            pid = int(file.read())
        wait_until(lambda: not is_running(pid) and not os.listdir("tmp"))


def write(name, text):
    with open(name, "w") as file:
        file.write(text)


def test_a_pod_uses_its_service_account_and_follows_its_token():
    for certificate in ("other.crt", "ca.crt"):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "key",
                        "-out", certificate, "-subj", "/CN=mock", "-addext",
                        "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("ca.crt", "key")
    server = kubernetes_mock.start(("127.0.0.1", 0), store, tls)
    pod = {"PATH": "/nonexistent", "KUBERNETES_SERVICE_HOST": "127.0.0.1",
           "KUBERNETES_SERVICE_PORT": str(server.server_address[1]),
           "SEVER_KUBERNETES_ACCOUNT": os.getcwd()}
    write("namespace", "shop")
    write("token", "first\n")
    store.settings["token"] = "other"
    ctl("status", "check your credentials", status=1, env=pod)
    store.settings["token"] = "first"
    ctl("adopt app=db", env=pod)
    with start("watch", env=pod) as watch:
        try:
            watch.stdout.readline()
            write("token", "second")
            with store.changed:
                store.settings["token"] = "second"
                store.control("drop", {})
            ctl("cut db-0 db-1", env=pod)
            assert any("cut-1 set" in line for line in watch.stdout)
        finally:
            watch.terminate()
    os.replace("other.crt", "ca.crt")
    ctl("status", "certificate", status=3, env=pod)


def setup_function():
    os.mkdir("tmp")
    write("kubectl", KUBECTL)
    os.chmod("kubectl", 0o755)
    for name in [name for name in os.environ if "KUBE" in name]:
        del os.environ[name]
    os.environ.update(PATH=f"{os.getcwd()}:{os.environ['PATH']}", TMPDIR=os.path.abspath("tmp"))
    kubernetes_mock.start("api", store)
    for name, host in (("db-0", "h1"), ("db-1", "h2"), ("db-2", "h2")):
        add_pod(name, host, "db")
    store.put(("statefulsets", "shop", "db"), {"spec": {"selector": {
        "matchLabels": {"app": "db"},
        "matchExpressions": [{"key": "app", "operator": "In", "values": ["db", "x"]}]}}})
    threading.Thread(target=play_hosts, daemon=True).start()


def teardown_function():
    assert not os.listdir("tmp")
