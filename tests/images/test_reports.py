"""Rebuilds public reports of broken stacks. Each must fail, and then pass with the reported fix."""
import pytest
from project import USER, Project

REPORTS = {
    "torn-log": ("redis", "Bad file format", "--appendonly yes", "--appendonly no"),
    "stale-pid": ("web", "A server is already running", "# rm -f", "rm -f"),
}


@pytest.mark.parametrize("stack", REPORTS)
def test_a_reported_failure_is_found(stack):
    service, symptom, mistake, fix = REPORTS[stack]
    project = Project(stack, USER)
    found = project.sever("run", "chaos.yaml", "--virtual", "--search", "8", status=1)
    assert symptom in project.read(f"{found['directory']}/{service}/log")
    project.edit("compose.yaml", mistake, fix)
    project.sever("run", "chaos.yaml", "--virtual", "--seed", str(found["seed"]))
    project.remove()
