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
# The page breaks for good with the only connection. The health check touches much memory.
FRAGILE = """
services:
  db:
    image: oci:layout:small
    command: nc -ll -p 7000 -e cat
    healthcheck: {test: "echo ran; dd if=/dev/zero of=/dev/null bs=64M count=1"}
  app:
    image: oci:layout:small
    command: >-
      sh -c 'echo HTTP/1.0 200 >/page; nc -ll -p 80 -e cat /page &
      nc db 7000 -e cat; echo HTTP/1.0 500 >/page; wait'
    ports: ["8080:80"]
    depends_on: {db: {condition: service_healthy}}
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

    def test_a_published_port_is_probed_and_an_expensive_check_rests(self):
        oci.write(self.project / "layout", "small", oci.small())
        write(self.project / "compose.yaml", FRAGILE)
        write(self.project / "test.yaml", json.dumps({
            "name": "test", "duration": "8s", "cluster": {"compose": "compose.yaml"},
            "timeline": [{"at": "1s", "kill": "db", "for": "100ms"}],
            "audit": {"within": "1s"}, "expect": ["serves again"]}))
        env = {"PATH": f"{COMPOSE}:{PATH}", "SEVER_IMAGE_CACHE": self.top / "cache"}
        self.assertRegex(self.sever(status=1, env=env), r"HTTP\s+500\s+instead\s+of\s+200")
        self.assertTrue(self.verdict()["repeatable"])
        self.assertLess(self.result("db/health.log").count("ran"), 10)
