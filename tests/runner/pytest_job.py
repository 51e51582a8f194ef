"""Runs pytest in the process of a job, and prints the results as outcome.py expects them."""
import gc
import importlib
import os
import signal
import sys

import pytest
from _pytest.config import default_plugins

# Each job would spend time on registering these plugins, which no test uses.
UNUSED_PLUGINS = ('doctest', 'freeze_support', 'junitxml', 'legacypath', 'logging', 'nose',
                  'pastebin', 'setuponly', 'setupplan', 'stepwise')
OPTIONS = ['-qq', *(f'-pno:{plugin}' for plugin in UNUSED_PLUGINS)]


def say(tag, text):
    print(f'\n[{tag}] {text}', flush=True)


def case_name(node_id):
    return node_id.partition('::')[2]


def skip_reason(report: pytest.CollectReport | pytest.TestReport) -> str:
    return report.longrepr[2].removeprefix('Skipped: ')


class Listing:
    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.skipped:
            say(' RUN      ', 'all')
            say('  REASON  ', skip_reason(report))
            say('  SKIPPED ', 'all')

    def pytest_collection_finish(self, session):
        for item in session.items:
            say('   CASE   ', case_name(item.nodeid))


class Results:
    def pytest_runtest_logstart(self, nodeid):
        self.result = '       OK '
        say(' RUN      ', case_name(nodeid))

    def pytest_runtest_logreport(self, report):
        if report.failed:
            self.result = '  FAILED  '
        elif report.skipped:
            self.result = '  SKIPPED '
            reason = getattr(report, 'wasxfail', None)
            say('  REASON  ', skip_reason(report) if reason is None
                else f'a failure is expected: {reason}')

    def pytest_runtest_logfinish(self, nodeid):
        say(self.result, case_name(nodeid))


def prepare(cache):
    """Returns the function that a job calls. The jobs share compiled test files in `cache`."""
    for plugin in default_plugins:
        importlib.import_module(f'_pytest.{plugin}')
    os.environ['PYTEST_DISABLE_PLUGIN_AUTOLOAD'] = '1'
    # A job's garbage collector would otherwise visit, and thereby copy, all inherited objects.
    gc.freeze()

    def run(target, is_listing):
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # A stopped job still cleans up.
        sys.pycache_prefix, sys.dont_write_bytecode = cache, not is_listing
        if is_listing:
            status = pytest.main([*OPTIONS, '--collect-only', target], [Listing()])
            return 0 if status == pytest.ExitCode.NO_TESTS_COLLECTED else int(status)
        return int(pytest.main([*OPTIONS, '--capture=no', target], [Results()]))
    return run
