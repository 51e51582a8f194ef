"""Runs a stack in virtual time. The real Compose reads its file."""
import json
import os
import sys
from pathlib import Path

from fixture import PATH, GuestTest, write

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lib"))
import oci  # noqa: E402

COMPOSE = Path(os.environ["SEVER_BIN_DIR"]).parent / "compose/bin"
# The server needs the job's file, and does not start while a lock file from before a kill exists.
STACK = """
name: stack
x-service: &service
  image: oci:layout:small
  volumes: [shared:/shared]
services:
  prepare:
    <<: *service
    command: sh -c 'echo ${GREETING} >/shared/greeting'
  web:
    <<: *service
    command: sh -ec 'mkdir $$LOCKS/lock; exec nc -ll -p 7000 -e cat /shared/greeting'
    environment: [LOCKS=%s]
    tmpfs: [/run]
    depends_on: {prepare: {condition: service_completed_successfully}}
    healthcheck: {test: nc web 7000 | grep hello}
volumes: {shared: {}}
"""


class Compose(GuestTest):
    def test_a_stale_lock_fails_repeatably_until_it_is_moved_to_a_tmpfs(self):
        oci.write(self.project / "layout", "small", oci.small())
        write(self.project / ".env", "GREETING=hello-from-the-job\n")
        write(self.project / "compose.yaml", STACK % "/opt")
        write(self.project / "test.yaml", json.dumps({
            "name": "test", "duration": "3s", "cluster": {"compose": "compose.yaml"},
            "timeline": [{"at": "1s", "kill": "web", "for": "100ms"}],
            "expect": ["no node crashes", "serves again"]}))
        env = {"PATH": f"{COMPOSE}:{PATH}", "SEVER_IMAGE_CACHE": self.top / "cache"}
        self.assertRegex(self.sever(status=1, env=env), "FAIL +no node crashes")
        self.assertTrue(self.verdict()["repeatable"])
        self.assertIn("File exists", self.result("web/log"))
        write(self.project / "compose.yaml", STACK % "/run")
        self.sever(env=env)
