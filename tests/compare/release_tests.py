"""Runs the release's own integration tests and fixtures, unchanged, against the new programs.

Each side gets a copy of the release's tree that has its programs. Only the cases that do not pass
with the new programs also run with the old ones, so this part compares no times."""
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

import builds
from decision import PASS, Result

# These test no behaviour that users see: the release's Makefile, the text of its manual, and the
# messages between Sever and its own client program.
OMITTED = ('integration/make/', 'integration/documents/test_usage', 'integration/try/test_builtin')
RUNNER = builds.TOP / 'tests/run.sh'
SETTINGS = 'tests/integration/pytest.ini'  # They must suit the version of pytest that runs them.
KERNEL = 'lib/sever-linux'
LIBRARIES = ('lib/libsever-clock.so', KERNEL)


class ReleaseTests:
    must_pass = False

    def __init__(self, tree: Path, new_build: Path, concurrency: int | None) -> None:
        self.tree, self.new_build = tree, new_build
        self.options = [f'-j{concurrency}'] if concurrency else []
        self.targets: dict[str, str] = {}  # The runner needs these arguments to repeat each job.

    def find_programs(self) -> dict[str, str]:
        """Returns the path of each program by its name, such as integration/run/test_run."""
        programs = {}
        for path in sorted(self.tree.glob('tests/integration/*/test_*')):
            name = f'integration/{path.parent.name}/{path.stem}'
            if not name.startswith(OMITTED):
                programs[name] = f'build/tests/{name}' if path.suffix == '.c' else \
                    f'tests/{name}.py'
        return programs

    def copy_tree(self, copy: Path, build: Path) -> None:
        subprocess.check_call(['cp', '-aT', self.tree, copy])
        if (builds.TOP / SETTINGS).exists():
            shutil.copy(builds.TOP / SETTINGS, copy / SETTINGS)
        shutil.rmtree(copy / 'build/bin')
        shutil.copytree(build / 'bin', copy / 'build/bin')
        for name in LIBRARIES:
            (copy / 'build' / name).unlink(missing_ok=True)
            if (self.new_build / name).exists():
                shutil.copy(build / name, copy / 'build' / name)

    def run_with(self, build: Path, targets: list[str]) -> dict[str, Result]:
        # Some tests run as a user who cannot reach the cache, and some hide /tmp.
        with tempfile.TemporaryDirectory(prefix='sever-compare-', dir='/var/tmp') as directory:
            copy = Path(directory)
            self.copy_tree(copy, build)
            copy.chmod(0o755)
            variables = {'SEVER_SOURCE_DIR': directory, 'SEVER_BIN_DIR': f'{copy}/build/bin'}
            results = copy / 'build/results.json'
            log = copy / 'build/tests.log'
            print(f'  Testing {build}/bin. The progress is in {log}.')
            with log.open('w') as output:
                subprocess.run([RUNNER, '-r', results, *self.options, *targets],
                               cwd=copy, env=builds.clean_environment() | variables, stdout=output)
            if not results.exists():
                raise builds.CannotCompare(f'the tests did not finish:\n{log.read_text()}')
            rows = json.loads(results.read_text())
        self.targets |= {row['name']: row['target'] for row in rows}
        return {row['name']: Result(row['result'], log=row['failure']) for row in rows}

    def run_targets(self, targets: list[str]) -> dict[str, tuple[Result, Result]]:
        new = self.run_with(self.new_build, targets)
        failed = [self.targets[name] for name in new if new[name].verdict != PASS]
        old = self.run_with(self.tree / 'build', failed) if failed else {}
        # If a program cannot even list its cases, only that side has a result under its name.
        return {name: (old.get(name, Result(PASS)), new[name]) for name in new}

    def run(self, texts: list[str]) -> dict[str, tuple[Result, Result]]:
        """A text is a part of a program's name, which "::" and the name of a case may follow."""
        names, targets = set(), set()
        for name, program in self.find_programs().items():
            for text in texts:
                part, separator, case = text.partition('::')
                is_selected = name.endswith(part) if case else part in name
                if is_selected:
                    names.add(name)
                    targets.add(program + separator + case)
        if not targets:
            return {}
        goals = ['build-tests', *(['virtual'] if (self.new_build / KERNEL).exists() else [])]
        builds.make(self.tree, f'ONLY={" ".join(sorted(names))}', *goals)
        return self.run_targets(sorted(targets))

    def repeat(self, names: list[str]) -> dict[str, tuple[Result, Result]]:
        return self.run_targets([self.targets[name] for name in names])
