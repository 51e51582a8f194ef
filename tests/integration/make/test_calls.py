"""Checks that the files of these modules call each other in one direction only, and that the
audit waits in one place."""
import graphlib
import os
import re
import subprocess
from pathlib import Path

import pytest

REQUIRES = ["nm"]
MODULES = ["chaos/audit", "chaos/calibration", "chaos/calibration/model", "chaos/driver",
           "chaos/driver/external"]


def list_symbols(archive, option):
    """Returns pairs of an object file and a symbol."""
    lines = subprocess.check_output(["nm", "-AP", "--extern-only", option, archive], text=True)
    return re.findall(r"\[([^]]+)\]: (\S+)", lines)


@pytest.mark.parametrize("module", MODULES)
def test_no_files_call_each_other_in_a_circle(module):
    archive = Path(os.environ["SEVER_BIN_DIR"]).parent / "lib" / f"{module.replace('/', '-')}.a"
    homes = {symbol: file for file, symbol in list_symbols(archive, "--defined-only")}
    calls = [(file, homes[symbol]) for file, symbol in list_symbols(archive, "--undefined-only")
             if symbol in homes]
    assert calls
    order = graphlib.TopologicalSorter()
    for caller, callee in calls:
        order.add(caller, callee)
    order.prepare()  # Its exception lists the files of a circle.


def test_only_one_file_of_the_audit_waits():
    files = Path(os.environ["SEVER_SOURCE_DIR"], "chaos").rglob("*.[ch]")
    waiting = [path.name for path in files
               if re.search(r"operations(->|\.)wait\b", path.read_text())]
    assert waiting == ["waiting.c"]
