"""Uses only `sever init` and `sever test` on unchanged Compose files, as an ordinary user."""
import pytest
from project import USER, Project


@pytest.mark.parametrize("stack, stores", [
    ("shop", ["db"]), ("counter", ["cache"]), ("settings", ["counters", "etcd"])])
def test_a_healthy_stack_passes_ten_seeds(stack, stores):
    project = Project(stack, USER)
    project.run("sever", "init", "compose.yaml")
    files = sorted(path.name for path in project.path.glob("chaos*.yaml"))
    assert files == [*(f"chaos-{store}.yaml" for store in stores), "chaos.yaml"]
    for file in files:
        project.run("sever", "test", file, "--seeds", "10", "--jobs", "4", "--no-skips")
    project.remove()


def test_an_application_that_never_reconnects_fails_within_three_seeds():
    project = Project("shop", USER)
    project.edit("compose.yaml", 'RECONNECT: "yes"', 'RECONNECT: "no"')
    project.run("sever", "init", "compose.yaml")
    output = project.run("sever", "test", "chaos.yaml", "--seeds", "3", "--jobs", "3", status=1)
    assert "serves again" in output and "500" in output, output
    project.remove()
