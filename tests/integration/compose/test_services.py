"""Tests how the services of a Compose file start, finish, restart and are asked.

As in test_compose.py, a stand-in prints the file, which is written as Compose would print it.
"""

import json
import os
import re
import shutil
from pathlib import Path

import oci
import pytest
from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, also_as_nobody, sever

REQUIRES = ["namespaces", "skopeo", "umoci", "busybox", "redis-server"]
IDLE = "exec sleep 999"
KILL = [{"at": "600ms", "kill": "db", "for": "100ms"}]
# This answers with the status in /tmp/PORT.
PAGE = r"""#!/bin/sh
while read -r line && [ "${#line}" -gt 1 ]; do :; done
printf 'HTTP/1.1 %s X\r\n\r\n' "$(cat /tmp/$1)"
"""


def setup_function():
    os.mkdir("bin")
    Path("bin/docker-compose").write_text('#!/bin/sh\nexec cat "$2"\n')
    Path("bin/docker-compose").chmod(0o755)
    os.environ.update(PATH=f"{os.getcwd()}/bin:{os.environ['PATH']}", SEVER_IMAGE_TOOL="skopeo",
                      SEVER_IMAGE_CACHE=f"{os.getcwd()}/cache")


def service(script, *ports, after=None, health=None, **keys):
    if after:
        keys["depends_on"] = {name: {"condition": f"service_{how}"} for name, how in after.items()}
    if health:
        keys["healthcheck"] = {"test": ["CMD-SHELL", health]}
    return {"command": ["sh", "-c", script.replace("$", "$$")],
            "ports": [{"target": port, "published": str(port)} for port in ports], **keys}


def database(before=""):
    return service(before + "exec nc -ll -p 7000 -e cat", expose=["7000"], health="true")


def serve(port, status):
    return f"echo {status} >/tmp/{port}; nc -ll -p {port} -e /page {port} & "


def fragile(status):
    """Returns an application that answers with 500 once it has lost its only connection."""
    return service(serve(80, status) + "nc db 7000 -e cat; echo 500 >/tmp/80; wait", 80,
                   after={"db": "healthy"})


def write_stack(services, *layers):
    layers = [*oci.small(), oci.Layer().file("/page", PAGE, 0o755), *layers]
    image = oci.write(Path("layout").resolve(), "small", layers)
    Path("compose.yaml").write_text(json.dumps(
        {"services": {name: {"image": image, **keys} for name, keys in services.items()}}))


def run(status, *options, cluster=None, **keys):
    if "nemesis" not in keys:
        keys = {"timeline": KILL, "expect": ["serves again", "no node crashes"], **keys}
    shutil.rmtree("out", ignore_errors=True)
    Path("e.yaml").write_text(json.dumps(
        {"name": "test", "duration": "1500ms", "audit": {"within": "1s"},
         "cluster": {"compose": "compose.yaml", **(cluster or {})}, **keys}))
    return " ".join(sever(status, "run", "e.yaml", "--out", "out", *options).split())


def log(name):
    return Path("out", name, "log").read_text()


def test_an_application_that_answers_worse_fails():
    write_stack({"db": database(), "app": fragile(302)})
    assert "port 80 answered with HTTP 500 instead of 302" in run(FAIL)
    assert "FAIL" in sever(FAIL, "run", "out/replay.yaml", "--out", "again")


def test_a_stack_that_gets_no_request_has_not_been_seen_to_serve():
    write_stack({"db": service("exec nc -ll -p 7000 -e cat", expose=["7000"])})
    assert "no request was sent" in run(UNKNOWN)


def test_an_own_probe_replaces_the_added_one():
    write_stack({"db": database(), "app": fragile(200)})
    probes = {"own": {"shell": "test -e /tmp/80", "nodes": "app", "on_node": True}}
    run(PASS, probes=probes, format=11)
    sever(PASS, "run", "out/replay.yaml", "--out", "again")


def test_a_server_error_fails_a_probe_in_an_image():
    write_stack({"db": database(), "app": fragile(200)})
    request = r"printf 'GET / HTTP/1.0\r\n\r\n' | nc 127.0.0.1 80"
    probes = {"own": {"shell": request, "nodes": "app", "on_node": True}}
    assert "HTTP 500" in run(FAIL, probes=probes)


def test_a_final_check_replaces_the_added_probe_only_for_its_own_services():
    write_stack({"db": database(), "app": fragile(200)})
    for status, check in [(PASS, {"node": "app", "command": "true"}),
                          (PASS, {"command": "echo {address.app}"}),
                          (FAIL, {"node": "db", "command": "true"})]:
        output = run(status, timeline=[*KILL, {"at": "end", "check": check}])
        assert ("HTTP 500" in output) == (status == FAIL)


def test_a_final_check_that_contacts_no_port_does_not_hide_a_server_that_hangs():
    hang = "test -e /started && exec nc -ll -p 80 -e sleep 99; touch /started; "
    write_stack({"db": service(hang + serve(80, 200) + "wait", 80)})
    output = run(FAIL, timeline=[*KILL, {"at": "end", "check": {"node": "db", "command": "true"}}])
    assert "does not react to a connection" in output


def test_published_ports_feed_only_the_default_expectation_about_recovery():
    write_stack({"db": database(), "app": fragile(200)})
    keys = {"duration": "4s", "expect": ["serves again", "recovers within 2s"]}
    output = run(FAIL, **keys)
    assert "FAIL serves again" in output and "PASS recovers within 2s" in output
    output = run(FAIL, replay={"default_recovery": True}, **keys)
    assert "FAIL recovers within 2s" in output


def test_published_ports_are_probed_beside_a_workload():
    store = oci.Layer().programs("redis-server")
    db = service("exec redis-server --port 7000 --protected-mode no --appendonly yes "
                 "--appendfsync always", 7000)
    write_stack({"db": db, "app": fragile(200)}, store)
    output = run(FAIL, cluster={"system": {"from": "redis", "nodes": ["db"], "port": 7000}},
                 workload={"kind": "set", "clients": 1, "rate": 20},
                 expect=["serves again", "no acknowledged write lost"])
    assert "HTTP 500 instead of 200" in output and "PASS no acknowledged write lost" in output
    assert "SECURITY ATTACK" not in log("db"), "the store must not be sent HTTP"
    result = sever(FAIL, "run", "e.yaml", "--json", "--out", "again")
    assert result["expectations"][0]["violation"]["node"] == "app"


@also_as_nobody
def test_late_and_restricted_pages_are_probed_and_other_protocols_are_left_alone():
    late = "sleep 0.5; " + serve(80, 503) + serve(81, 404) + "sleep 0.5; echo 401 >/tmp/80; wait"
    binary = "exec nc -ll -p 9000 -e sh -c 'head -c 1 >/dev/null; echo asked >/proc/1/fd/1; echo ?'"
    write_stack({"db": database(), "late": service(late, 80, 81, health="true"),
                 "binary": service(binary, 9000, health="true"),
                 "tls": service(binary.replace("9000", "443"), 443, health="true")})
    output = run(PASS)
    assert "(probe GET /)" in output
    assert "any status" not in output and "nothing checked" not in output
    assert "late answered GET / with HTTP 401 before the faults" in output
    history = map(json.loads, Path("out/history.jsonl").read_text().splitlines())
    assert {event["node"] for event in history if event.get("key") == "GET /"} == {"late"}
    assert (log("binary"), log("tls")) == ("asked\n", "")


def test_a_service_may_finish_or_keep_running_whatever_its_name():
    after = {"db": "healthy"}
    write_stack({"db": database(), "buckets": service("echo done", after=after),
                 "migrate": service("sleep 3.5", after=after),
                 "late": service("until [ -e /tmp/go ]; do sleep 0.1; done"),
                 "db-seed": database(), "worker": service(IDLE, after=after, restart="no")})
    output = run(PASS, timeline=[{"at": "0s", "run": {"node": "late", "command": "touch /tmp/go"}},
                                 *KILL])
    for words in ("buckets finished with status 0 during the startup",
                  "migrate finished with status 0 during the startup",
                  "late finished with status 0 after the startup", "nothing checked worker,"):
        assert words in output


def test_a_control_run_tells_a_slow_job_from_a_worker_that_a_fault_ends():
    after = {"db": "healthy"}
    job = service("until [ -e /tmp/go ]; do sleep 0.1; done")
    timeline = [*KILL, {"at": "800ms", "run": {"node": "job", "command": "touch /tmp/go"}}]
    keys = {"timeline": timeline, "duration": "2500ms", "expect": ["serves again"]}
    write_stack({"db": database(), "job": job})
    assert "no node exited, except as it does in a control run" in run(PASS, **keys)
    write_stack({"db": database(), "job": job,
                 "worker": service("nc db 7000 -e cat; true", after=after)})
    assert "worker exited with status 0 after a fault, but keeps running" in run(FAIL, **keys)


def test_a_job_that_its_restart_policy_repeats_gets_advice_that_works():
    write_stack({"db": database(), "report": service("sleep 0.3", restart="always")})
    assert "list it in the cluster's 'jobs'" in run(CANNOT_RUN, cluster={"ready": {"within": "5s"}})
    run(PASS, cluster={"jobs": ["report"]})


def test_no_fault_affects_a_finished_service():
    write_stack({"db": database(), "once": service("echo done")})
    run(PASS, duration="2s", nemesis={"faults": ["kill"], "interval": "100ms", "quiet": "1s"},
        expect=["no node crashes"])
    assert log("once") == "done\n"
    output = run({UNKNOWN, CANNOT_RUN}, timeline=[{"at": "600ms", "pause": "once", "for": "100ms"}])
    assert "once had finished its work" in output


def test_a_service_with_a_port_must_not_finish():
    write_stack({"db": database(), "app": service("true", 80)})
    assert "before it was ready, app ended by itself" in run(CANNOT_RUN)


def test_a_dependent_waits_for_the_declared_port_and_restarts_after_its_dependency():
    app = "echo start; nc db 7000 </dev/null && exec nc -ll -p 7001 -e cat"
    write_stack({"db": database("nc -ll -p 4369 -e cat & sleep 0.5; "),
                 "app": service(app, after={"db": "started"}, expose=["7001"])})
    kill = {"at": "1600ms", "kill": "db", "for": "500ms"}
    for keys in [{"timeline": [kill | {"kill": ["app", "db"]}]},
                 {"timeline": [kill | {"kill": "app"}, kill]},
                 {"timeline": [kill, {"at": "1700ms", "kill": "app", "for": "100ms"}],
                  "replay": True}]:
        run(PASS, duration="3500ms", **keys)
        assert log("app") == "start\nstart\n"


def test_a_scripted_restart_does_not_wait_for_a_dependency_that_is_kept_down():
    app = "nc db 7000 </dev/null && exec nc -ll -p 7001 -e cat"
    write_stack({"db": database(), "app": service(app, after={"db": "started"}, expose=["7001"])})
    kills = [{"at": "500ms", "kill": "db", "for": "2s"}, {"at": "600ms", "kill": "app"}]
    keys = {"duration": "3500ms", "expect": ["no node crashes"],
            "timeline": [*kills, {"at": "700ms", "restart": "app"}]}
    assert "app crashed" in run(FAIL, **keys)
    assert "app crashed" in sever(FAIL, "run", "out/replay.yaml", "--out", "again")
    assert "app crashed" in run(FAIL, nemesis={"faults": ["pause"], "quiet": "500ms"}, **keys)


def test_a_scripted_restart_does_not_wait_for_an_indirect_dependency():
    write_stack({"db": database(),
                 "app": service(IDLE, after={"db": "started"}, health="nc db 7000 </dev/null"),
                 "proxy": service(f"echo start; {IDLE}", after={"app": "healthy"})})
    check = {"command": ["sh", "-c", "test $(wc -l <proxy/log) = 2"], "retry": "10s"}
    run(PASS, duration="3s", expect=["checks pass"],
        timeline=[{"at": "500ms", "kill": "db"}, {"at": "2s", "restart": "proxy"},
                  {"at": "end", "check": check}])


def test_a_wait_that_compose_would_not_make_is_a_warning():
    write_stack({"db": database("mkdir /once && sleep 4; "),
                 "app": service(IDLE, after={"db": "started"}),
                 "patient": service(IDLE, after={"db": "healthy"}),
                 "retrying": service(IDLE, after={"db": "started"}, restart="always")})
    output = " ".join(run(PASS).split())
    assert "app was started only after db had opened its ports" in output
    assert output.count("was started only after") == 1


def test_three_seeds_kill_all_services_but_none_together_with_its_user():
    stores = {name: database() for name in ("cache", "sessions", "db")}
    write_stack({**stores,
                 "app": {**database(), **service("exec nc -ll -p 7000 -e cat",
                                                 after=dict.fromkeys(stores, "started"))},
                 "proxy": service(IDLE, after={"app": "started"})})
    Path("e.yaml").write_text(json.dumps({
        "name": "test", "duration": "6s", "cluster": {"compose": "compose.yaml"},
        "nemesis": {"faults": ["kill"], "interval": "300ms", "quiet": "1s"},
        "expect": ["no node crashes"]}))
    for seed, victims in (1, set(stores)), (2, {"app"}), (3, {"proxy"}):
        output = sever(None, "run", "e.yaml", "--seed", str(seed), "--out", f"out{seed}")
        assert set(re.search(r"s  kill ([a-z,]+)", output)[1].split(",")) == victims


def test_an_exit_before_a_dependency_listens_names_the_start_order():
    write_stack({"db": service(IDLE), "app": service("exit 1", after={"db": "started"})})
    assert "db was not listening yet" in " ".join(run(CANNOT_RUN).split())


def test_a_periodic_task_is_not_in_a_restart_loop():
    write_stack({"db": database(), "task": service("sleep 4", restart="always")})
    restart = {"when": "always", "within": "4500ms"}
    output = run(PASS, duration="12s", cluster={"overrides": {"task": {"restart": restart}}})
    assert "task exited and was restarted" in output


def test_a_start_that_a_fault_disturbs_is_repeated_but_a_broken_one_is_a_crash():
    timeline = [{"at": "600ms", "cut": "app <-> db", "for": "2s"},
                {"at": "700ms", "kill": "app", "for": "100ms"}]
    for check, status in ("timeout 1 nc db 7000 </dev/null", PASS), ("mkdir /lock", FAIL):
        app = service(f"{check} || exit 1; exec nc -ll -p 7001 -e cat", after={"db": "started"},
                      expose=["7001"])
        write_stack({"db": database(), "app": app})
        output = run(status, duration="4500ms",
                     timeline=timeline if status == PASS else timeline[1:])
        assert ("app exited and was restarted" in output) == (status == PASS)


def test_a_crash_loop_at_the_start_shows_its_error_at_once():
    write_stack({"db": service("echo no password; exit 1", health="false", restart="always"),
                 "app": service(IDLE, after={"db": "healthy"})})
    output = run(CANNOT_RUN, cluster={"ready": {"within": "3s"}})
    assert "db keeps exiting" in output
    assert "no password" in output.partition("db keeps exiting")[2].partition("verdict")[0]


def test_an_expensive_health_check_runs_less_often():
    # The loop ends when the shell has used a quarter of a second of processor time.
    check = ("echo ran; until read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ </proc/self/stat; "
             "[ $((user + system)) -ge 25 ]; do :; done")
    write_stack({"db": database(), "heavy": service(IDLE, health=check)})
    run(PASS, duration="5s", timeline=[{"at": "1500ms", "kill": "db", "for": "100ms"}])
    # Beside the probe, the startup and the audit run the check.
    assert 3 <= Path("out/heavy/health.log").read_text().count("ran") <= 7


@also_as_nobody
def test_a_terminal_or_an_open_input_keeps_a_shell_alive():
    script = "[ -t 0 ] && echo terminal >/dev/stdout || echo none; exec sh"
    write_stack({"db": database(), "closed": service(script),
                 "tty": service(script, tty=True, health="true"),
                 "open": service(script, stdin_open=True, health="true")})
    assert "closed finished" in run(PASS, timeline=[{**KILL[0], "kill": ["tty", "open"]}])
    assert log("tty").count("terminal\n") == 2 and log("open") == "none\nnone\n"


def test_init_leaves_out_side_services_and_each_verdict_says_so():
    services = {"db": database(), "logs": service(IDLE, pid="host"),
                "metrics": service(IDLE, privileged=True)}
    write_stack({**services, "app": service(IDLE, after={"logs": "started"})})
    output = sever(CANNOT_RUN, "init", "compose.yaml")
    assert "'without: [logs]'" in output and "'without: [metrics]'" in output
    write_stack(services)
    assert "Left out logs" in sever(PASS, "init", "compose.yaml")
    text = Path("chaos.yaml").read_text()
    assert 'without: ["logs", "metrics"]' in text and "# - services.logs.pid: " in text
    assert "\nformat: " in text
    # The first health check has to succeed before the first fault.
    Path("chaos.yaml").write_text(text.replace("interval: 1s", "interval: 1s\n  quiet: 2s")
                                  + "duration: 6s\n")
    for command in ["run"], ["test", "--seeds", "1"]:
        output = sever(PASS, *command, "chaos.yaml", "--out", command[0])
        assert "ran without logs, metrics" in " ".join(output.split())


def test_init_leaves_out_a_needed_service_on_request():
    write_stack({"db": database(), "logs": service(IDLE, pid="host"),
                 "metrics": service(IDLE, privileged=True),
                 "app": service(IDLE, after={"logs": "started"})})
    assert "'sever init --without logs'" in sever(CANNOT_RUN, "init", "compose.yaml")
    output = sever(CANNOT_RUN, "init", "compose.yaml", "--without", "log")
    assert "no active service 'log'" in output and not Path("chaos.yaml").exists()
    assert "only to a Compose file" in sever(CANNOT_RUN, "init", "etcd", "--without", "logs")
    assert "Left out metrics" in sever(PASS, "init", "compose.yaml", "--without", "logs")
    assert 'without: ["metrics", "logs"]' in Path("chaos.yaml").read_text()
    sever(PASS, "validate", "chaos.yaml")


JOBS = "while sleep 0.1; do echo job; done | nc db 7000; "
LATE_KILL = {"timeline": [{"at": "1200ms", "kill": "db", "for": "100ms"}], "duration": "2s"}


def write_worker(script):
    write_stack({"db": database(),
                 "worker": service(script, after={"db": "healthy"}, health="true")})


STRICT = {"within": "3s", "strict": True}


def test_a_worker_that_connects_but_never_sends_again_fails():
    write_worker(JOBS + "while sleep 0.2; do nc db 7000 </dev/null; done")
    assert "steadily before the faults" in run(FAIL, audit=STRICT, **LATE_KILL)


def test_a_silent_worker_gets_a_warning_with_the_expectation_that_fails_it():
    write_worker(JOBS + IDLE)
    output = run(PASS, **LATE_KILL | {"duration": "5s"})
    assert "control run" not in output
    assert output.count("expect 'traffic resumes from worker to db within 30s'") == 1
    assert "worker sent" in run(FAIL, expect=["traffic resumes from worker to db within 3s"],
                                **LATE_KILL)


def test_the_audit_waits_for_a_worker_that_backs_off():
    write_worker(f"while :; do {JOBS} sleep 3; done")
    assert "control run" not in run(PASS, audit={"strict": True}, **LATE_KILL)
    assert "sent data to other nodes again" in run(
        PASS, expect=["traffic resumes from worker within 30s"], **LATE_KILL)


ON_DEMAND = "while sleep 0.1 && echo ask | nc lease 9000 | grep -q held; do echo job; done"
LEASE = ("read line; [ x$line = xrenew ] && touch /tmp/renewed; "
         "[ $(($(date +%s) - $(date +%s -r /tmp/renewed || date +%s))) -gt 4 ] || echo held")


@pytest.mark.parametrize("script, left_at, status, message", [
    (JOBS, "2s", FAIL, "steadily before"), (JOBS, "7s", FAIL, "steadily before"),
    (JOBS + "until echo waiting | nc db 7000; do sleep 1; done; ", "2s", PASS, "serves again"),
    (ON_DEMAND + " | nc db 7000; ", "2s", PASS, "without the temporary faults")],
    ids=["never reconnects", "was silent before", "runs out of work", "depends on it"])
def test_a_client_that_was_left_down_does_not_excuse_all_links(script, left_at, status, message):
    after = {"db": "healthy", "lease": "healthy"}
    write_stack({"db": database(),
                 "lease": service(f"exec nc -ll -p 9000 -e sh -c '{LEASE}'", expose=["9000"],
                                  health="echo ask | nc localhost 9000"),
                 "worker": service(script + IDLE, after=after, health="true"),
                 "other": service("while sleep 0.2; do echo renew | nc lease 9000; done",
                                  after=after, health="true")})
    steps = [{"at": left_at, "kill": "other"}, {"at": "4s", "kill": "db", "for": "1s"}]
    assert message in run(status, audit=STRICT, duration="10s", expect=["serves again"],
                          timeline=sorted(steps, key=lambda step: step["at"]))


def test_random_faults_wait_for_the_pace_of_a_slow_worker():
    write_worker("while echo job; do sleep 1.7; done | nc db 7000; " + IDLE)
    # This seed begins with a background latency, and then kills the database.
    output = run(FAIL, "--seed", "3", duration="15s", audit=STRICT | {"within": "6s"},
                 nemesis={"faults": ["kill", "delay", "loss"], "quiet": "1s"},
                 expect=["serves again"])
    assert "steadily before the faults" in output and "CANNOT RUN" not in output


@pytest.mark.parametrize("before, after, status", [
    ("", "echo level=error broken pipe", FAIL),
    ("echo health | nc other 9000; ", "echo job", PASS),
    ("echo query | nc other 9000; ", "echo query", FAIL)],
    ids=["collector of errors", "same requests", "lost cache"])
def test_only_a_server_that_takes_over_the_work_is_a_fallback(before, after, status):
    script = f"{before}{JOBS}while sleep 0.1; do {after}; done | nc other 9000"
    write_stack({"db": database(), "other": service("exec nc -ll -p 9000 -e cat", expose=["9000"]),
                 "worker": service(script, after={"db": "healthy", "other": "started"},
                                   health="true")})
    output = run(status, audit=STRICT, **LATE_KILL | {"duration": "5s"})
    assert ("talks to other instead of db" if status == PASS else "steadily before") in output


def test_a_dead_worker_fails_although_the_workload_is_a_command():
    write_worker(JOBS + IDLE)
    assert "without faults that link stays busy" in run(
        FAIL, audit=STRICT | {"within": "1s"}, workload={"command": ["sleep", "6"]},
        **{**LATE_KILL, "duration": "20s"})
