"""Compares the OpenAPI descriptions that both versions of severd serve.

Each statement of a description becomes a JSON member of the result, so none may disappear."""
from pathlib import Path

from commands import Commands, Job
from decision import PASS, Result
from openapi_promises import list_promises

FETCH = '''severd --listen "unix:$PWD/api.sock" >&2 &
trap 'kill $!; wait' EXIT
curl -fsS --retry 30 --retry-delay 1 --retry-all-errors --unix-socket api.sock \\
    http://localhost/v1/openapi.json'''


class Api(Commands):
    def __init__(self, old_build: Path, new_build: Path) -> None:
        super().__init__({'api/openapi': Job(FETCH, {})}, old_build, new_build, concurrency=1)

    def read_outputs(self, result: Result, printed: str, directory: Path) -> None:
        super().read_outputs(result, printed, directory)
        if result.verdict == PASS:
            result.document = dict.fromkeys(sorted(list_promises(result.document)))
