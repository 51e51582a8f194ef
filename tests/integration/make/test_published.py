"""Tests the exit status of `make bench-published`. A stand-in for sever decides what is found."""
import importlib
import os
import sys
from pathlib import Path

import pytest

BENCH = Path(__file__).resolve().parents[2] / "bench"
# Only seed 1 fails.
SEVER = """#!/bin/sh
echo '{"directory": ".", "expectations": [{"verdict": "fail", "expectation": "", "summary": ""}]}'
[ "$6" != 1 ]
"""
SEARCH = """experiment = "test.yaml"
system = "store"
packages = []
[[bug]]
name = "store 7"
report = ""
symptom = ""
evidence = "true"
"""


@pytest.mark.parametrize("starts, keys, missed", [
    ("1", "", None), ("2", "", 2), ("1,1001", "", 1001), ("2", 'miss = "It is rare."', None)])
def test_only_a_new_miss_fails(tmp_path, monkeypatch, capsys, starts, keys, missed):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(BENCH)
    published = importlib.import_module("published")
    searches = tmp_path / "tests/bench/published"
    searches.mkdir(parents=True)
    (searches / "store.toml").write_text(SEARCH + keys)
    (tmp_path / "sever").write_text(SEVER)
    (tmp_path / "sever").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(published, "BENCH", searches)
    monkeypatch.setattr(published.packages, "install_debian", lambda name: None)
    monkeypatch.setattr(published.packages, "provide", lambda packages: tmp_path)
    monkeypatch.setattr(sys, "argv", ["published.py", "--starts", starts, "--minutes", "0",
                                      "--out", str(tmp_path / "out")])
    assert published.main() == (1 if missed else 0)
    assert (f"store 7 from seed {missed}\n" in capsys.readouterr().out) == bool(missed)
