"""Tests that the results of earlier versions still open whole.

The name of each directory in `stored` ends with the commit that wrote it. The pages, the nodes'
data, the absolute paths and a suite's second seed were removed. Never write them again.
"""
import json
import re
import shutil
from pathlib import Path

import pytest
import yaml
from harness import FAIL, PASS, sever

STORED = Path(__file__).with_name('stored')


def read_report(name: str) -> str:
    shutil.copytree(STORED / name, name)
    sever(PASS, 'report', name)
    assert Path(name, 'journal.json').read_bytes() == (STORED / name / 'journal.json').read_bytes()
    return Path(name, 'report.html').read_text()


@pytest.mark.parametrize('name', ['run-12e7472c', 'search-be06668a', 'run-ce0ddc52'])
def test_a_report_has_the_fault_the_failure_its_reason_and_the_logs(name):
    page = read_report(name)
    assert re.search(r'data-node="n2".*<title>isolate n2, 0\.500 to 2\.500 s', page, re.DOTALL)
    assert 0.5 < float(re.search('class="failure" data-at="(.*?)"', page)[1]) < 2.5
    assert "<p>n2's cas found" in page and 'partitioned; n' in page
    assert page.count('class="log"') == 3
    assert ('Suspected fault</b>: isolate n2' in page) == (name != 'run-12e7472c')


def test_a_report_has_the_power_losses():
    page = read_report('run-be06668a')
    assert page.count('class="loss"') == 3 and 'n1 lost 1232 bytes of log' in page


def test_a_journal_without_cuts_gets_them_from_the_sides():
    whole = read_report('run-12e7472c')
    journal = json.loads(Path('run-12e7472c/journal.json').read_text())
    del journal['cuts']
    Path('run-12e7472c/journal.json').write_text(json.dumps(journal))
    sever(PASS, 'report', 'run-12e7472c')
    assert Path('run-12e7472c/report.html').read_text() == whole


@pytest.mark.parametrize('name', ['search-be06668a', 'run-ce0ddc52'])
def test_a_failure_can_be_repeated_and_shrunk(name):
    shutil.copytree(STORED / name, name)
    sever(FAIL, 'sim', f'{name}/replay.yaml')
    sever(PASS, 'shrink', name)
    sever(FAIL, 'sim', f'{name}/shrunk.yaml')


def test_a_crash_without_a_violation_is_dated_and_can_be_shrunk():
    experiment = yaml.safe_load((STORED / 'run-ce0ddc52/replay.yaml').read_text())
    del experiment['failure']
    Path('exit.yaml').write_text(json.dumps(experiment | {
        'arguments': ['--on-minority', 'exit'], 'expect': ['no node crashes'],
        'timeline': [{'at': '500ms', 'kill': 'n1,n3', 'for': '2s'}]}))
    sever(FAIL, 'sim exit.yaml --out old')
    journal = json.loads(Path('old/journal.json').read_text())
    assert journal['verdict']['expectations'][0].pop('violation')['kind'] == 'crash'
    Path('old/journal.json').write_text(json.dumps(journal))
    sever(PASS, 'report', 'old')
    assert 'failure on n2' in Path('old/report.html').read_text()
    sever(PASS, 'shrink', 'old')
    sever(FAIL, 'sim', 'old/shrunk.yaml')


def test_seeds_without_a_violation_count_for_the_cause_of_the_first_seeds():
    shutil.copytree(STORED / 'search-be06668a', 'old')
    searched = sever(FAIL, 'report old --parts 1 --json --out merged')['searched']
    [cause] = searched['distinct_causes']
    assert (cause['cause'], cause['count']) == ('linearizable', 8)


def test_the_page_of_a_suite_keeps_its_causes():
    shutil.copytree(STORED / 'suite-be06668a', 'old')
    sever(PASS, 'shrink', 'old/1-split-1')
    assert 'fail in 2 seeds' in Path('old/index.html').read_text()
