"""Runs `sever with --sweep --server` on the shop of the examples."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import textwrap
import time

import pytest
from harness import also_as_nobody

REQUIRES = ['namespaces', 'curl', 'node']
EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / 'examples/shop'
NODE, PYTHON = 'node app.js', f'{sys.executable} app.py'
PARTLY_BROKEN = '''
import http.server, os, socket
failures = None
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        global failures
        try:
            with socket.create_connection(('127.0.0.1', int(os.environ['BANK_PORT']))) as bank:
                bank.sendall(b'price\\n')
                bank.recv(64)[0]
        except (OSError, IndexError):
            failures = 0
        failures = None if failures is None else failures + 1
        self.send_response(500 if (failures or 0) % 3 else 200)
        self.end_headers()
http.server.HTTPServer(('', int(os.environ['PORT'])), Handler).serve_forever()
'''
BANK_CLIENT = '''
import contextlib, http.server, os, socket, threading, time
def connect():
    return socket.create_connection(('127.0.0.1', int(os.environ['BANK_PORT'])))
def ask(request, link=None):
    link = link or connect()
    link.sendall(request.encode() + b'\\n')
    link.recv(64)
{}
'''
PAGE_SERVER = BANK_CLIENT + '''
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        page()
        self.send_response(200)
        self.end_headers()
http.server.ThreadingHTTPServer(('127.0.0.1', int(os.environ['PORT'])), Handler).serve_forever()
'''
WORKER = BANK_CLIENT + '''
ask('price')
while not time.sleep(0.01):
    if os.path.exists('job'):
        work()
        os.remove('job')
'''
STRICT = ('--faults', 'request-lost', '--strict')
# The search for a leak does not repeat this fault, which saves most of a sweep's runs.
FEW_RUNS = ('--faults', 'late-request')


@contextlib.contextmanager
def shop(server, *options):
    """Starts the bank, and yields the command line of a sweep."""
    shutil.copytree(EXAMPLE, '.', dirs_exist_ok=True, copy_function=shutil.copyfile)
    with subprocess.Popen([sys.executable, 'bank.py', '0'], stdout=subprocess.PIPE,
                          text=True) as bank:
        try:
            bank_port = bank.stdout.readline().split()[-1]
            with socket.create_server(('127.0.0.1', 0)) as probe:
                port = probe.getsockname()[1]
            yield ['sever', 'with', '--port', f'bank={bank_port}',
                   '--sweep', '--server', f'PORT={port} BANK_PORT={{port.bank}} {server}',
                   '--setup', ': >ledger', '--check', 'sh check.sh', *options,
                   '--', 'curl', '-fsS', '--noproxy', '*', f'127.0.0.1:{port}/checkout']
        finally:
            bank.kill()


def run(status, words):
    done = subprocess.run(words, capture_output=True, text=True, timeout=240)
    assert done.returncode == status, done
    return done


def find_findings(words):
    points = json.loads(run(1, words).stdout)['points']
    return [point for point in points if 'repeat' in point]


@pytest.mark.parametrize('server', [NODE, PYTHON], ids=['node', 'python'])
def test_a_correct_server_survives_all_faults_without_a_restart(server):
    with shop(f'sh -c "echo >>starts; exec {server}"', '--faults', 'all', '--json') as words:
        result = json.loads(run(0, words).stdout)
    assert result['totals']['survived'] == len(result['points']) == 18, result
    assert pathlib.Path('starts').read_text() == '\n'


@pytest.mark.parametrize('server', [NODE, PYTHON], ids=['node', 'python'])
@pytest.mark.parametrize('defect, fault, outcome', [
    ('crash', 'request-lost', 'crash'), ('retry', 'late-request', 'check failed'),
    ('late', 'late-reply', 'check failed'), ('connect', 'unanswered', 'hang')])
def test_each_defect_is_found(server, defect, fault, outcome):
    with shop(f'DEFECT={defect} {server}', '--faults', fault, '--deadline', '3s', '--json',
              '--out', 'out') as words:
        findings = find_findings(words)
    assert {point['outcome'] for point in findings} == {outcome}, findings
    assert all(pathlib.Path('out', point['log']).exists() for point in findings)


def test_a_pool_that_does_not_retry_is_asked_until_it_connects():
    with shop(f'DEFECT=connect {sys.executable} once.py', '--faults', 'unanswered',
              '--deadline', '3s', '--json') as words:
        source = pathlib.Path('app.py').read_text()
        pathlib.Path('once.py').write_text(source.replace('{ask(', '{ask_once('))
        assert [point['outcome'] for point in find_findings(words)] == ['hang']


def test_an_exit_in_the_last_run_without_faults_is_a_finding():
    # The setup runs twice for the start, thrice for the listing, and twice for the point.
    with shop(f'sh -c "echo \\$\\$ >pid; exec {PYTHON}"', '--faults', 'refused', '--json') as words:
        words[words.index('--setup') + 1] += ('; echo >>runs; '
                                              '[ $(wc -l <runs) != 8 ] || kill $(cat pid)')
        assert [point['outcome'] for point in find_findings(words)] == ['crash']


def test_the_crash_of_a_worker_that_is_replaced_is_a_finding():
    with shop(f'DEFECT=crash sh -c "while :; do {PYTHON}; done"', '--faults', 'request-lost',
              '--json') as words:
        findings = find_findings(words)
    assert {point['reason'] for point in findings} == {"one of the server's processes ended"}


def test_a_worker_that_is_recycled_without_faults_is_no_finding():
    with shop(f'sh -c "while :; do {PYTHON} & echo \\$! >pid; wait; done"',
              '--faults', 'request-lost', '--json') as words:
        # The worker is replaced in the ninth run, which has a fault, and then in every ninth.
        words[words.index('--check') + 1] += (
            ' && echo >>runs && { [ $(($(wc -l <runs) % 9)) != 0 ] || sh replace.sh; }')
        pathlib.Path('replace.sh').write_text(
            f'old=$(cat pid); kill $old; while [ "$(cat pid)" = $old ]; do sleep 0.01; done\n'
            f'curl -s --noproxy "*" --retry 20 --retry-connrefused {words[-1]}\n')
        assert json.loads(run(0, words).stdout)['totals']['survived'] == 2


def test_a_server_that_succeeds_only_now_and_then_has_not_recovered():
    with shop(f'{sys.executable} partly.py', '--faults', 'request-lost', '--deadline', '2s',
              '--json') as words:
        # After its first lost connection, the server fails two of three requests.
        pathlib.Path('partly.py').write_text(PARTLY_BROKEN)
        del words[words.index('--check'):words.index('--check') + 2]
        findings = find_findings(words)
    assert [point['outcome'] for point in findings] == ['no recovery'], findings
    assert 'again and again' in findings[0]['reason']


def test_a_check_that_repairs_what_it_has_found_is_not_repeated():
    with shop(f'DEFECT=retry {PYTHON}', '--faults', 'reply-lost', '--json') as words:
        words[words.index('--check') + 1] = (
            'test -e repaired || sh check.sh || { touch repaired; false; }')
        words[words.index('--setup') + 1] += '; rm -f repaired'
        assert [point['outcome'] for point in find_findings(words)] == ['check failed']


def test_requests_after_the_response_are_mentioned():
    with shop(f'{sys.executable} later.py', '--faults', 'request-lost') as words:
        source = pathlib.Path('app.py').read_text()
        pathlib.Path('later.py').write_text(source.replace(
            'self.end_headers()',
            'self.end_headers(); threading.Timer(0.15, ask, ["price"]).start()'))
        words[words.index('--setup') + 1] += '; sleep 0.3'  # This separates the runs' requests.
        assert 'After the command, the server sent 1 more request.' in run(0, words).stdout


@also_as_nobody
def test_the_line_that_repeats_a_leak_has_the_earlier_points():
    with shop(f'DEFECT=leak {PYTHON}', '--faults', 'reply-lost', '--deadline', '2s',
              '--json') as words:
        finding, = find_findings(words)
        assert finding['outcome'] == 'no recovery', finding
        earlier = 'bank,reply-lost,request=1+'
        assert f'--only {earlier}bank,reply-lost,request=2 ' in finding['repeat'], finding
        assert 'NO RECOVERY' in run(1, ['sh', '-c', finding['repeat']]).stdout


def test_a_server_is_swept_on_routes_but_not_its_attempts_to_connect():
    with shop(f'DEFECT=retry {NODE}', '--network', 'routes', '--faults', 'close,silence,refused',
              '--json') as words:
        points = json.loads(run(1, words).stdout)['points']
    assert [point['outcome'] for point in points] == [
        'ok', 'ok', 'left out', 'ok', 'check failed'], points


def test_a_server_that_does_not_work_is_refused():
    for server, message in (('echo no such file; exit 3', 'the server exited with status 3'),
                            (f'{sys.executable} -m http.server --bind 127.0.0.1 0',
                             'It must succeed with a new server')):
        with shop(server, '--deadline', '1s') as words:
            assert message in run(2, words).stderr
    with shop(NODE, '--only', 'bank,close,request=9') as words:
        assert 'no longer sends a request 9' in run(2, words).stderr


def test_an_interrupt_ends_the_server():
    with shop(f'DEFECT=connect sh -c "echo \\$\\$ >pid; exec {NODE}"', '--faults', 'unanswered',
              '--json') as words:
        sever = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                 preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        assert any('counts as a hang' in line for line in sever.stderr)
        start = time.monotonic()
        sever.send_signal(signal.SIGINT)
        assert json.loads(sever.communicate(timeout=60)[0])['verdict'] == 'unknown'
    assert sever.returncode == -signal.SIGINT and time.monotonic() - start < 10
    assert not os.path.exists('/proc/' + pathlib.Path('pid').read_text().strip())


def sweep_page(status, source, *options, curl=(), recovery=('--recovery', '2s')):
    """Sweeps a server whose function `page` is defined in the source, and returns the output."""
    with shop(f'{sys.executable} page.py', '--deadline', '2s', *recovery,
              *(options or ('--faults', 'request-lost'))) as words:
        pathlib.Path('page.py').write_text(PAGE_SERVER.format(textwrap.dedent(source)))
        del words[words.index('--setup'):words.index('--check') + 2]
        return run(status, [*words, *curl]).stdout


def test_the_requests_of_cold_workers_are_not_swept():
    assert 'PASS: of 1 point,' in sweep_page(0, '''
        cold = iter(range(5))
        def page():
            if next(cold, None) is not None:
                ask('charge 1')
            ask('price')''')


def test_a_server_that_answers_without_its_service_has_not_recovered():
    assert "usual traffic with 'bank' was missing" in sweep_page(1, '''
        link = connect()
        def page():
            with contextlib.suppress(OSError):
                ask('price', link)''')


@pytest.mark.parametrize('size, options', [(20, STRICT), (3, ('--faults', 'request-lost'))],
                         ids=['strict', 'plain'])
def test_a_leak_from_a_pool_is_found(size, options):
    result = json.loads(sweep_page(1, f'''
        pool = [None] * {size}
        def page():
            pool.pop()
            ask('price')
            pool.append(None)''', *options, '--json'))
    assert 'leak' in result['final_test']['when'], result


def test_a_poller_that_leaks_is_found():
    assert "background traffic with 'bank' was missing" in sweep_page(1, '''
        def poll():
            for _ in range(20):
                with contextlib.suppress(OSError), connect() as link:
                    while True:
                        ask('charge 1', link)
                        time.sleep(0.1)
        threading.Timer(1, poll).start()
        def page():
            ask('price')''', *FEW_RUNS, '--strict')


def test_each_poller_on_a_shared_connection_gets_a_fault():
    assert "background traffic with 'bank' was missing" in sweep_page(1, '''
        def poll():
            expires = True
            while not time.sleep(0.1):
                with contextlib.suppress(OSError), connect() as link:
                    ask('outbox', link)
                    if expires:
                        expires = False
                        ask('expire sessions', link)
                        expires = True
        threading.Timer(1, poll).start()
        def page():
            ask('price')''', *FEW_RUNS, '--strict')


@pytest.mark.parametrize('line, period', [('"charge 1"', 3), ('os.urandom(9).hex()', 0.3)],
                         ids=['slow', 'random'])
def test_a_poller_that_dies_is_found(line, period):
    assert "background traffic with 'bank' was missing" in sweep_page(1, f'''
        def poll():
            while True:
                ask({line})
                time.sleep({period})
        threading.Thread(target=poll).start()
        def page():
            ask('price')''', *FEW_RUNS, '--strict')


@pytest.mark.parametrize('connections, subscriptions, caught, options, status', [
    (9, 9, 'OSError', ['--strict'], 0), (9, 1, 'OSError', ['--strict'], 1),
    (2, 2, 'OSError', ['--strict'], 1), (1, 1, '', [], 0)],
    ids=['correct', 'only reconnects', 'gives up', 'only a warning'])
def test_a_subscriber_without_messages_must_subscribe_again(connections, subscriptions, caught,
                                                            options, status):
    output = sweep_page(status, f'''
        def listen():
            for attempt in range({connections}):
                with contextlib.suppress({caught}), connect() as link:
                    if attempt < {subscriptions}:
                        ask('SUBSCRIBE news', link)
                    link.recv(64)
        threading.Thread(target=listen).start()
        def page():
            ask('price')''', *FEW_RUNS, *options)
    assert ("did not subscribe to 'bank' again" in output) == (subscriptions < 9)


@pytest.mark.parametrize('line, caught, status, message', [
    ('SUBSCRIBE news', 'OSError', 0, "The command does not use 'feed'"),
    ('watch news', '', 0, "idle connection to 'feed' under TLS or in an unknown protocol"),
    ('watch news', '', 1, "did not subscribe to 'feed' again")],
    ids=['correct', 'dies in an unknown protocol', 'dies under --strict'])
def test_a_service_may_have_only_a_subscriber(line, caught, status, message):
    strict = ['--strict'] if status else []
    with socket.create_server(('127.0.0.1', 0)) as feed:
        port = feed.getsockname()[1]
        assert message in sweep_page(status, f'''
            def listen():
                while True:
                    link = socket.create_connection(('127.0.0.1', {port}))
                    with contextlib.suppress({caught}), link:
                        ask('{line}', link)
            threading.Thread(target=listen).start()
            def page():
                ask('price')''', *FEW_RUNS, '--port', f'feed={port}', *strict)


def test_a_command_with_its_own_time_limit_gets_a_warning():
    assert 'given up by its own time limit' in sweep_page(
        0, 'page = lambda: ask("price")', '--only', 'bank,no-reply,request=1', curl=('-m', '1'))


def test_a_poller_that_an_earlier_fault_has_ended_is_found():
    assert "background traffic with 'bank' was missing" in sweep_page(1, '''
        errors = []
        def poll():
            while len(errors) < 3:
                if time.monotonic() > began + 5:
                    ask('outbox')
                time.sleep(0.2)
        began = time.monotonic()
        threading.Thread(target=poll).start()
        def page():
            try:
                ask('price')
            except OSError as error:
                errors.append(error)
                time.sleep(0.2)
                if len(errors) != 3:  # The third one stands for a fault that the poller gets.
                    raise''', *STRICT)


def test_sever_waits_for_a_worker_whose_request_was_listed_by_chance():
    assert 'PASS: of 2 points' in sweep_page(0, '''
        quick = iter(range(4))
        def page():
            ask('price')
            if next(quick, None) is not None:
                return ask('mail')
            ask('price')
            threading.Timer(0.1, ask, ['mail']).start()''',
                                             '--faults', 'late-request', '--setup', 'sleep 0.15')


def test_a_point_is_tried_again_once_a_worker_has_reconnected():
    # The outage lasts for the recovery and all six attempts at the second point.
    assert 'PASS: of 2 points' in sweep_page(0, '''
        print(file=open('starts', 'a'), flush=True)
        outage, errors = [], []
        def page():
            if outage:
                return outage.pop()
            try:
                ask('price')
                ask('mail')
            except OSError as error:
                outage.extend([] if errors else range(8))
                errors.append(error)''')
    assert pathlib.Path('starts').read_text() == '\n'


def test_a_strict_sweep_needs_its_final_tests():
    result = json.loads(sweep_page(3, '''
        def page():
            try:
                ask('price')
            except OSError:
                time.sleep(1)''', *STRICT, '--time', '15s', '--json'))
    assert '(--time)' in result['warning'], result


def test_the_final_tests_have_a_time_of_their_own():
    # The point outlasts --time, and the reset still finds the crash.
    result = json.loads(sweep_page(1, '''
        def watch(link):
            try:
                link.recv(64)
            finally:
                os._exit(1)
        threading.Thread(target=watch, args=[connect()]).start()
        def page():
            try:
                ask('price')
            except OSError:
                time.sleep(13)''', '--faults', 'request-lost', '--deadline', '30s', '--time', '15s',
                                   '--json'))
    assert result['final_test']['when'] == 'after a reset of all connections', result


def test_a_quiet_poller_gets_one_warning_and_no_second_server():
    output = sweep_page(0, '''
        print(file=open('starts', 'a'), flush=True)
        def poll(link):
            while not time.sleep(0.7):
                ask('outbox', link)
        threading.Thread(target=poll, args=[connect()]).start()
        def page():
            ask('price')''')
    assert output.count('Warning') == 1 and 'Add --strict' in output, output
    assert pathlib.Path('starts').read_text() == '\n'


def test_the_deadline_does_not_fail_a_breaker_that_the_final_tests_open():
    sweep_page(0, '''
        errors = []
        def page():
            assert len(errors) < 3 or time.monotonic() > errors[2] + 4
            try:
                ask('price')
            except OSError:
                errors.append(time.monotonic())
                raise''', recovery=())


def test_a_lock_that_outlasts_the_server_is_a_finding():
    output = sweep_page(1, '''
        def page():
            os.mkdir('lock')
            ask('price')
            os.rmdir('lock')''')
    assert 'of 1 point, 1 failed' in output and 'even with a new server' in output, output


@pytest.mark.parametrize('name, quota, status', [
    ('"used"', 7, 2), ('"used"', 9, 0), ('str(os.getpid())', 6, 2)],
    ids=['after a recovery', 'in the final tests', 'of each server'])
def test_a_quota_is_no_finding(name, quota, status):
    # The sixth run has the fault, and the ninth begins the final tests.
    assert 'NO RECOVERY' not in sweep_page(status, f'''
        def page():
            with open({name}, 'a') as used:
                assert used.tell() < {quota}
                used.write('x')
            ask('price')''')


@pytest.mark.parametrize('caught, status, outcome', [('OSError', 0, 'ok'), ('', 1, 'crash')],
                         ids=['correct', 'crashes'])
def test_a_worker_needs_no_port(caught, status, outcome):
    with shop(f'{sys.executable} worker.py', '--faults', 'request-lost', '--deadline', '3s',
              '--json') as words:
        pathlib.Path('worker.py').write_text(WORKER.format(
            f'def work():\n    with contextlib.suppress({caught}):\n        ask("mail")'))
        del words[words.index('--setup'):words.index('--check') + 2]
        words[words.index('--') + 1:] = [
            'sh', '-c', ': >job; while [ -e job ]; do sleep 0.02; done']
        points = json.loads(run(status, words).stdout)['points']
    assert [point['outcome'] for point in points] == [outcome], points


def test_a_server_that_opens_its_port_late_is_not_taken_for_a_worker():
    with shop(f'{sys.executable} late.py', '--only', 'bank,request-lost,request=1') as words:
        # It listens only after Sever has tried the command three times, which ignores its errors.
        pathlib.Path('tries').touch()
        pathlib.Path('late.py').write_text(PAGE_SERVER.format(textwrap.dedent('''
            ask('migrate')
            while os.path.getsize('tries') < 3:
                time.sleep(0.1)
            page = lambda: ask('price')''')))
        del words[words.index('--setup'):words.index('--check') + 2]
        start = words.index('--') + 1
        words[start:start] = ['sh', '-c', '"$@"; echo >>tries', 'sh']
        assert 'PASS: of 1 point,' in run(0, words).stdout


def test_a_start_that_an_early_setup_has_broken_is_repeated():
    with shop('sh start.sh', '--only', 'bank,request-lost,request=1') as words:
        words[words.index('--setup') + 1] += '; touch disturbed'
        pathlib.Path('migrate.py').write_text(BANK_CLIENT.format("ask('price')"))
        pathlib.Path('start.sh').write_text(
            f'[ -e disturbed ] && exec {PYTHON}\n{sys.executable} migrate.py\n'
            'until [ -e disturbed ]; do sleep 0.1; done; exit 1\n')
        assert 'The setup may have run too early' in run(0, words).stderr
