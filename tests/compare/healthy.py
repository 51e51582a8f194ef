"""Lists the jobs on real systems that are healthy, but do not return to their earlier state.

Each experiment and each script in tests/compare/systems runs twice: with the default time limits,
and with a short one, which a script receives as its argument. They use only what every compared
release understands."""
from pathlib import Path

from commands import Job

SYSTEMS = Path(__file__).with_name('systems')
SHORT_LIMIT = '5s'


def list_jobs() -> dict[str, Job]:
    programs = {path.name: path.read_text() for path in SYSTEMS.glob('*.py')}
    jobs = {}
    for path in sorted(SYSTEMS.glob('*.sh')):
        files = programs | {path.name: path.read_text()}
        jobs[f'healthy/{path.stem}/default'] = Job(f'bash {path.name}', files)
        jobs[f'healthy/{path.stem}/short'] = Job(f'bash {path.name} {SHORT_LIMIT}', files)
    for path in sorted(SYSTEMS.glob('*.yaml')):
        for variant, line in ('default', ''), ('short', f'audit: {{within: {SHORT_LIMIT}}}\n'):
            files = programs | {path.name: path.read_text() + line}
            jobs[f'healthy/{path.stem}/{variant}'] = Job(f'sever run {path.name} --json', files)
    return jobs
