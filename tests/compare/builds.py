"""Finds the commits to compare, and builds each of them once in the user's cache."""
import contextlib
import fcntl
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache', 'sever/releases')
LAST_RELEASE = Path(__file__).with_name('last-release.txt')
KEPT_S = 30 * 24 * 3600
# The settings of the calling make must not reach the build of another commit.
MAKE_SETTINGS = ('MAKEFLAGS', 'MFLAGS', 'MAKELEVEL', 'CONFIG', 'BUILD', 'ONLY', 'SUITE', 'WERROR')


class CannotCompare(Exception):
    """The message says what is wrong, and what to do about it."""


def git(*words: str) -> str | None:
    """Returns the output, or None if the command fails."""
    done = subprocess.run(['git', '-C', TOP, *words], text=True, capture_output=True)
    return done.stdout.strip() if done.returncode == 0 else None


def find_commit(name: str) -> str:
    if commit := git('rev-parse', '--verify', '--end-of-options', f'{name}^{{commit}}'):
        return commit
    if git('rev-parse', '--is-shallow-repository') == 'false':
        raise CannotCompare(f"this repository has no commit '{name}'. Name another one, as in "
                            'make compare-release RELEASE=HEAD~20')
    raise CannotCompare(f"the Git history is missing, so '{name}' cannot be built. Use a complete "
                        'clone, or run: git fetch --unshallow')


def find_last_release() -> str:
    return find_commit(LAST_RELEASE.read_text().strip())


def require_difference(release: str, new: str | None) -> None:
    """Without a new commit, the new side is the working tree."""
    if git('diff', '--quiet', release, *([new] if new else []), '--') is not None:
        raise CannotCompare(f'both sides have the sources of {release[:8]}, so they cannot differ. '
                            'Name an earlier commit with RELEASE=COMMIT.')


@contextlib.contextmanager
def locked_cache() -> Iterator[None]:
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / 'lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def clean_environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name not in MAKE_SETTINGS}


def make(tree: Path, *words: str) -> None:
    with locked_cache():
        done = subprocess.run(['make', '--silent', f'-j{len(os.sched_getaffinity(0))}', *words],
                              cwd=tree, env=clean_environment(), text=True, capture_output=True)
    if done.returncode != 0:
        raise CannotCompare(f'the build in {tree} failed. If that directory is damaged, remove '
                            f'it.\n{done.stderr}')


def extract(commit: str, tree: Path) -> None:
    """The directory gets its name only when it is complete."""
    partial = tree.with_suffix('.partial')
    shutil.rmtree(partial, ignore_errors=True)
    partial.mkdir()
    archive = subprocess.check_output(['git', '-C', TOP, '-c', 'tar.umask=022', 'archive', commit])
    subprocess.run(['tar', '--extract', '--touch', '-C', partial], input=archive, check=True)
    partial.rename(tree)


def build(commit: str) -> Path:
    """Returns a source tree with the programs in build/bin. An interrupted build is continued."""
    tree = CACHE / commit
    with locked_cache():
        if not tree.exists():
            print(f'compare: building {commit[:8]} in {tree}')
            extract(commit, tree)
        tree.touch()
        for other in CACHE.iterdir():
            if other.is_dir() and other.stat().st_mtime < time.time() - KEPT_S:
                shutil.rmtree(other)
    make(tree, 'all')
    return tree
