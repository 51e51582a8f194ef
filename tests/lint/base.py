"""Prints the last landed commit whose sources differ from the working tree, if there is one.

In CI, the analyzers must read all code that has changed since then."""
import subprocess
import time
from collections.abc import Iterator

MAIN_BRANCH = 'origin/main'
PAUSE_S = 3600  # A landing waits for CI, which takes almost that long.


def git(*words: str) -> str | None:
    """Returns the output, or None if the command fails."""
    done = subprocess.run(['git', *words], text=True, capture_output=True)
    return done.stdout.strip() if done.returncode == 0 else None


def list_candidates() -> Iterator[str]:
    """Yields the commits in this order:

    1. The last commit that HEAD shares with the remote's main branch.
    2. Each earlier state of that branch that this clone has seen, if HEAD has landed itself.
    3. Each commit that was followed by a long pause. A history does not record which commits have
       landed together, so this is only a guess.
    4. Each other commit, for a history without such a pause."""
    if shared := git('merge-base', 'HEAD', MAIN_BRANCH):
        yield shared
    for commit in (git('rev-list', '--walk-reflogs', MAIN_BRANCH, '--') or '').split():
        if git('merge-base', 'HEAD', commit) == commit:
            yield commit
    lines = (git('rev-list', '--first-parent', '--timestamp', 'HEAD') or '').splitlines()
    history = [line.split() for line in lines]
    next_s = time.time()
    for seconds, commit in history:
        if next_s - int(seconds) >= PAUSE_S:
            yield commit
        next_s = int(seconds)
    for _, commit in history:
        yield commit


if __name__ == '__main__':
    for candidate in list_candidates():
        if git('diff', '--quiet', candidate, '--') is None:
            print(candidate)
            break
