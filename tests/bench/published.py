#!/usr/bin/env python3
"""Searches unmodified packages for published bugs, and prints the CPU seconds to the first failure.
`make bench-published` passes BENCH_ARGS to this script.

Each file tests/bench/published/NAME.toml describes one search:

    experiment   the experiment, which has no scripted fault and no trigger that knows a bug
    system       the name and version of the system
    packages     where it comes from (packages.py)
    options      further arguments of `sever run`; {prefix} is the directory of the packages
    [[bug]]      name, report, symptom, and:
      evidence   a shell command that succeeds in the directory of a failed run that shows this
                 bug; $BENCH is the directory of these files
      fixed      the system, packages and perhaps options of a version without the bug
      miss       why the bug is not found; without `evidence`, it is only listed. A bug without
                 this key is listed as found.

A bug that the first search misses is not searched for again. The fixed version gets as many seeds
as the searches needed together, and at least ten. The exit status is 1 if any search misses a bug
that is listed as found, if the fixed version shows the bug too, or if a search could not run.
The script keeps the first run of each bug, and all other failed runs."""
import argparse
import collections
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Iterable

import packages
from cpu_time import cpu_seconds

BENCH = Path(__file__).resolve().with_name("published")
CONTROL_SEEDS_MIN = 10
Table = dict[str, Any]


@dataclass
class Search:
    seeds: int = 0
    decided: int = 0  # the number of seeds that passed or failed
    cpu: float = 0
    found: dict[str, tuple[float, int]] = field(default_factory=dict)  # CPU seconds and seeds

    def describe(self, bug: Table) -> str:
        cpu, seeds = self.found.get(bug["name"], (self.cpu, self.seeds))
        return f"{'' if bug['name'] in self.found else 'missed in '}{cpu:.0f} ({seeds})"


class Benchmark:
    def __init__(self, starts: list[int], budget_s: float, has_controls: bool, out: Path) -> None:
        self.starts, self.budget_s, self.has_controls, self.out = (
            starts, budget_s, has_controls, out)
        self.others: dict[tuple[str, str], list[str]] = collections.defaultdict(list)
        self.is_valid = True
        self.regressions: list[str] = []

    def note_other_failure(self, subject: Table, result: Table) -> None:
        failed = next(each for each in result["expectations"] if each["verdict"] == "fail")
        self.others[subject["system"], failed["expectation"]].append(
            f"{failed['summary']} ({result['directory']})")

    def try_seed(self, subject: Table, seed: int, search: Search) -> Table:
        prefix = subject["prefix"]
        out = self.out / subject["file"] / subject["system"].replace(" ", "-") / str(seed)
        shutil.rmtree(out, ignore_errors=True)
        out.parent.mkdir(parents=True, exist_ok=True)
        options = [word.replace("{prefix}", str(prefix)) for word in subject.get("options", [])]
        before = cpu_seconds()
        done = subprocess.run(["sever", "run", subject["experiment"], "--search", "1", "--seed",
                               str(seed), "--json", "--out", str(out), *options],
                              env=packages.environment(prefix), capture_output=True, text=True)
        search.cpu += cpu_seconds() - before
        search.seeds += 1
        search.decided += done.returncode in (0, 1)
        result: Table = json.loads(done.stdout or "{}")
        shown = [bug["name"] for bug in subject["bug"]
                 if done.returncode == 1 and shows(bug, result["directory"])]
        keeps = not search.decided or any(name not in search.found for name in shown)
        for name in shown:
            search.found.setdefault(name, (search.cpu, search.seeds))
        if done.returncode == 1 and not shown:
            self.note_other_failure(subject, result)
        elif not keeps:
            shutil.rmtree(out, ignore_errors=True)
        print(f"{subject['file']}, {subject['system']}, seed {seed}, {search.cpu:.0f} CPU s: "
              f"{', '.join(shown) or result.get('verdict') or done.stderr.strip()}",
              file=sys.stderr)
        return result

    def search(self, subject: Table, bugs: list[Table], seeds: Iterable[int]) -> Search:
        search = Search()
        packages.install_debian("jq")  # The evidence needs it.
        subject = {**subject, "prefix": packages.provide(subject["packages"])}
        for seed in seeds:
            result = self.try_seed(subject, seed, search)
            if search.seeds == CONTROL_SEEDS_MIN and not search.decided:
                raise packages.Unavailable("no seed passed or failed: " + str(
                    result.get("obstacle") or result.get("directory") or "see the messages above"))
            if search.cpu >= self.budget_s or all(bug["name"] in search.found for bug in bugs):
                break
        return search

    def control(self, subject: Table, bugs: list[Table], searches: list[Search]) -> dict[str, str]:
        """Searches each fixed version once, for all the bugs that it has fixed."""
        cells = {}
        for fixed in {bug["fixed"]["system"]: bug["fixed"] for bug in bugs}.values():
            group = [bug for bug in bugs if bug["fixed"]["system"] == fixed["system"]]
            count = max(sum(each.found.get(bug["name"], (0, each.seeds))[1] for each in searches)
                        for bug in group)
            seeds = range(self.starts[0], self.starts[0] + max(count, CONTROL_SEEDS_MIN))
            search = self.search({**subject, **fixed}, group, seeds)
            for name in (bug["name"] for bug in group):
                self.is_valid &= name not in search.found
                cells[name] = fixed["system"] + (" shows it too" if name in search.found
                                                 else f": none in {search.decided}")
        return cells

    def measure(self, subject: Table) -> None:
        searches: list[Search] = []
        bugs = [bug for bug in subject["bug"] if "evidence" in bug]
        for start in self.starts:
            if bugs:
                searches.append(self.search(subject, bugs, itertools.count(start)))
                self.regressions += [f"{bug['name']} from seed {start}" for bug in bugs
                                     if "miss" not in bug and bug["name"] not in searches[-1].found]
                bugs = [bug for bug in bugs if bug["name"] in searches[0].found]
        controls = self.control(
            subject, [bug for bug in bugs if self.has_controls and "fixed" in bug], searches)
        for bug in subject["bug"]:
            if bug in bugs:
                print_row(subject, bug, ", ".join(each.describe(bug) for each in searches),
                          controls.get(bug["name"], ""))
            else:
                print_row(subject, bug, searches[0].describe(bug) if "evidence" in bug
                          else "not searched", bug.get("miss", "The reason is not known."))

    def run(self, names: list[str]) -> None:
        print("| bug | system | symptom | CPU s (seeds) | control, or reason for the miss |\n"
              "|---|---|---|---|---|", flush=True)
        for name in names:
            subject = {**tomllib.loads((BENCH / f"{name}.toml").read_text()), "file": name}
            try:
                self.measure(subject)
            except packages.Unavailable as reason:
                self.is_valid = False
                for bug in subject["bug"]:
                    print_row(subject, bug, "cannot run", str(reason))
        for (system, expectation), runs in self.others.items():
            print(f"\nIn {len(runs)} other runs, {system} failed '{expectation}':", *runs,
                  sep="\n    ")
        if self.regressions:
            print("\nThese bugs are listed as found, but the searches missed them:",
                  *self.regressions, sep="\n    ")


def shows(bug: Table, directory: str) -> bool:
    return "evidence" in bug and not subprocess.run(
        bug["evidence"], shell=True, cwd=directory, env={**os.environ, "BENCH": str(BENCH)},
        stdout=subprocess.DEVNULL).returncode


def print_row(subject: Table, bug: Table, cost: str, remark: str) -> None:
    print(f"| [{bug['name']}]({bug['report']}) | {subject.get('system', '')} | {bug['symptom']} | "
          f"{cost} | {remark} |", flush=True)


def main() -> int:
    known = sorted(file.stem for file in BENCH.glob("*.toml"))
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(known))
    parser.add_argument("--starts", default="1,1001,2001", help="the first seed of each search")
    parser.add_argument("--minutes", type=float, default=10, help="the CPU time for each search")
    parser.add_argument("--no-controls", action="store_true", help="omit the fixed versions")
    parser.add_argument("--out", type=Path, help="the directory for the runs that are kept")
    options = parser.parse_args()
    for name in set(options.names) - set(known):
        parser.error(f"there is no search '{name}'; choose from {', '.join(known)}")
    out = (options.out or Path(tempfile.mkdtemp(prefix="sever-published-"))).resolve()
    os.chdir(BENCH.parents[2])
    benchmark = Benchmark([int(seed) for seed in options.starts.split(",")], options.minutes * 60,
                          not options.no_controls, out)
    try:
        benchmark.run(options.names or known)
    except KeyboardInterrupt:
        return 130
    finally:
        print(f"The failed runs are in {out}.", file=sys.stderr)
    return 0 if benchmark.is_valid and not benchmark.regressions else 1


if __name__ == "__main__":
    sys.exit(main())
