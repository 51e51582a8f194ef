"""Runs experiments on Compose files as an ordinary user, who has no access to an engine."""
import json

import pytest
import yaml
from project import USER, Project, await_true


def test_a_sentinel_stack_is_searched_shrunk_and_replayed():
    project = Project("sentinel", USER)
    found = project.sever("run", "chaos.yaml", "--virtual", "--seed", "1", "--search", "20",
                          status=1)
    shrunk = project.sever("shrink", found["directory"], "--time", "240s")
    assert shrunk["reproduced"] and shrunk["expectation"] == "no acknowledged write lost"
    assert 0 < shrunk["after"]["faults"] < shrunk["before"]["faults"]
    for name in "first", "second":
        project.sever("run", shrunk["file"], "--virtual", "--out", name, status=1)
    assert project.read("first/history.jsonl") == project.read("second/history.jsonl") != ""
    print(found["searched"]["verdicts"], shrunk["before"], shrunk["after"])
    project.remove()


@pytest.mark.parametrize("options, commit, status, line", [
    ([], "on", 0, "All orders are stored"),
    (["--virtual"], "on", 0, "All orders are stored"),
    ([], "off", 1, "Confirmed orders were lost")], ids=["durable", "virtual", "lossy"])
def test_an_application_runs_its_tests_through_a_power_loss(options, commit, status, line):
    project = Project("orders", USER)
    project.edit("compose.yaml", "synchronous_commit=on", f"synchronous_commit={commit}")
    project.sever("run", "chaos.yaml", "--out", "run", *options, status=status)
    assert "is retried" in project.read("run/command.log")
    assert line in project.read("run/command.log")
    assert "automatic recovery in progress" in project.read("run/db/log")
    password = project.read(".env").strip().split("=")[1]
    project.run("grep", "-r", "--exclude-dir=data", password, "run", status=1)
    project.remove()


@pytest.mark.parametrize("options", [[], ["--virtual"]], ids=["real", "virtual"])
def test_clock_skew_reaches_a_jvm_and_musl(options):
    project = Project("servers", USER)
    project.sever("run", "clocks.yaml", "--out", "run", *options)
    project.remove()


def test_an_unedited_experiment_gives_a_verdict():
    project = Project("servers", USER)
    project.run("sever", "init", "compose.yaml")
    result = project.sever("run", "chaos.yaml", "--virtual", "--seed", "1")
    assert result["verdict"] == "pass" and result["details"]["faults"]
    project.remove()


def test_a_load_writes_to_postgresql_outside_the_database_of_the_application():
    project = Project("orders", USER)
    stack = yaml.safe_load(project.read("compose.yaml"))
    stack["services"] = {"db": stack["services"]["db"]}
    (project.path / "compose.yaml").write_text(json.dumps(stack))
    project.options["env"]["SEVER_URL"] = f"unix:{project.path}/lab/severd.sock"

    def count_inserts(database):
        return int(project.run("severctl", "lab", "exec", "db", "--", "psql", "-U", "shop", "-d",
                               database, "-Atc",
                               "select coalesce(sum(n_tup_ins), 0) from pg_stat_user_tables"))

    with project.under_sever("--load"):
        await_true(lambda: count_inserts("postgres") >= 20, lambda: "the clients did not join")
        assert count_inserts("shop") == 0
        project.run("severctl", "restart", "db")
        project.run("severctl", "wait", "ready")
    assert json.loads(project.read("lab/journal.json"))["verdict"]["audit"]["writes_checked"] > 0
    project.sever("run", "lab/replay.yaml")
    project.remove()
