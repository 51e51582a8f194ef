"""Lists the jobs that generate a test, edit it as a user would, and run it.

Each script in tests/compare/edits receives the sever that generates the file, and is two jobs. In
`fresh`, each side generates its own file, as a CI job may. In `committed`, the release does."""
import shlex
from pathlib import Path

from commands import Job

EDITS = Path(__file__).with_name('edits')


def list_jobs(old_build: Path) -> dict[str, Job]:
    jobs = {}
    for path in sorted(EDITS.glob('*.sh')):
        for variant, generator in ('fresh', 'sever'), ('committed', f'{old_build}/bin/sever'):
            command = f'bash -e {path.name} {shlex.quote(generator)}'
            jobs[f'generated/{path.stem}/{variant}'] = Job(command, {path.name: path.read_text()})
    return jobs
