"""Runs `sever with --sweep` on small clients, and on the payment example.

Most clients are Bash scripts on routes, because a sweep starts its command many times.
"""

import contextlib
import json
import os
import pathlib
import re
import signal
import socketserver
import subprocess
import sys
import threading
import time
from xml.etree import ElementTree

from harness import also_as_nobody

REQUIRES = ['namespaces', 'openssl']
TIMEOUT_S = 120
EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / 'examples/payment'
PRELUDE = '''connect() { exec 3<>/dev/tcp/127.0.0.1/$1; }
ask() { echo "$1" >&3 && read -r <&3; }
connect $SEVER_PORT_DB
'''
LOST_REPLY = 'db,reply-lost,connection=1,request=1,offset=0,bytes=4,reply=4'
# The server does not answer this request, so no run has to wait for a timeout.
NOTIFY = 'echo notify >&3'


class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            for line in self.rfile:
                if line != b'notify\n':
                    self.wfile.write(line)


def serve():
    server = socketserver.ThreadingTCPServer(('127.0.0.1', 0), Echo)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


def command_line(script, *options):
    pathlib.Path('client.sh').write_text(PRELUDE + script)
    pathlib.Path('runs').write_text('')
    return ['sever', 'with', '--port', f'db={serve()}', '--network', 'routes', '--sweep', *options,
            '--', 'bash', 'client.sh']


def run(status, words):
    done = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert done.returncode == status, done
    return done


def sweep(status, script, *options):
    return json.loads(run(status, command_line(script, '--json', *options)).stdout)


def outcomes(result):
    return [point['outcome'] for point in result['points']]


def fail_in_runs(pattern):
    return f'echo >>runs; case $(wc -l <runs) in {pattern}) false;; esac'


def test_a_payment_is_charged_twice_through_tls_unless_it_has_a_key():
    run(0, 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes '
        '-subj /CN=localhost -keyout bank.pem -out bank.pem'.split())
    bank = subprocess.Popen([sys.executable, EXAMPLE / 'bank.py', '0', 'bank.pem'], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        port = bank.stdout.readline().split()[-1]
        sever = ['sever', 'with', '--port', f'bank={port}']
        checkout = ['--', sys.executable, EXAMPLE / 'checkout.py', '{port.bank}',
                    '--tls', 'bank.pem', '--timeout', '60']
        words = [*sever, '--sweep', '--json', '--setup', ': >ledger',
                 '--check', f'sh "{EXAMPLE}/check.sh"']
        # Only the last request's lost reply is tried, because silence would take a minute.
        last = json.loads(run(3, [*words, '--time', '1ms', *checkout]).stdout)['points'][-1]
        point = ('bank,reply-lost,connection=1,request={request},offset={offset},bytes={bytes},'
                 'reply={reply_bytes}').format(**last)
        done = run(1, [*words, '--only', point, *checkout])
        assert outcomes(json.loads(done.stdout)) == ['check failed'], done

        os.remove('ledger')
        fault = f'bank->app,connection=1,at_byte={last["offset"] + last["bytes"]}'
        done = run(0, [*sever, '--reset', fault, *checkout, '--idempotent'])
        assert '/charge failed' in done.stdout, done
        assert pathlib.Path('ledger').read_text().count('charged') == 1
    finally:
        bank.kill()


def test_each_fault_has_its_outcome_and_the_printed_line_repeats_it():
    script = '''ask hunter2 && exit
                [ "$REPLY" != hunt ] || sh -c 'ulimit -c 0; kill -SEGV $$' || exit
                exit 142  # This is how `read -t` reports a timeout.'''
    done = run(1, command_line(script, '--deadline', '4s', '--out', 'out'))
    result = json.loads(pathlib.Path('out/sweep.json').read_text())
    assert outcomes(result) == ['clean error', 'clean error', 'crash', 'hang'], result
    assert 'will take at least' in done.stderr and 'of 4 points' in done.stderr, done
    assert re.search('error 1 +error 1 +CRASH +HANG', done.stdout), done
    assert len(ElementTree.parse('out/junit.xml').findall('*/failure')) == 2
    files = ''.join(path.read_text() for path in pathlib.Path('out').iterdir())
    assert 'hunter' not in done.stdout + done.stderr + files
    repeat = result['points'][2]['repeat']
    assert repeat in done.stdout and 'signal 11' in run(1, ['sh', '-c', repeat]).stdout


@also_as_nobody
def test_every_service_and_connection_is_swept_in_a_lab():
    script = f'{NOTIFY}; for i in 1 2; do connect $SEVER_PORT_CACHE; {NOTIFY}; done'
    result = sweep(0, script, '--port', f'cache={serve()}', '--network', 'lab', '--show-requests')
    assert [(point['service'], point['connection'], point['preview'])
            for point in result['points'][::2]] == [
                ('db', 1, 'notify.'), ('cache', 1, 'notify.'), ('cache', 2, 'notify.')], result
    assert outcomes(result) == ['ok'] * 6, result


def test_an_error_is_a_finding_only_on_demand():
    script = 'ask one || { echo sorry; exit 7; }'
    check = '! { [ $SEVER_STATUS = 7 ] && grep -q sorry "$SEVER_OUTPUT"; }'
    assert outcomes(sweep(1, script, '--only', LOST_REPLY, '--must-succeed')) == ['failed']
    assert outcomes(sweep(1, script, '--only', LOST_REPLY, '--check', check)) == ['check failed']


def test_equal_errors_are_shown_once_and_keep_one_log():
    script = 'ask one && ask two || { echo "Error: reset after $RANDOM ms"; exit 7; }'
    done = run(0, command_line(script, '--faults', 'request-lost,reply-lost', '--out', 'out'))
    assert done.stdout.count('status 7: Error: reset after') == 1, done
    assert 'at 4 points (see 3-command.log)' in done.stdout and 'clean' not in done.stdout, done
    assert [path.name for path in pathlib.Path('out').glob('*-command.log')] == ['3-command.log']


def test_an_uncaught_exception_is_a_crash_unless_it_reports_the_connection():
    pathlib.Path('client.py').write_text("""import socket, sys
link = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
link.sendall(b'three\\n')
link.makefile().readline().split('\\n')[1]
""")
    words = command_line('', '--faults', 'reply-lost,half-reply', '--json')[:-2]
    done = run(1, [*words, sys.executable, 'client.py', '{port.db}'])
    assert outcomes(json.loads(done.stdout)) == ['clean error', 'crash'], done


def test_each_further_fault_does_what_its_name_says():
    client = """import socket, sys
try:
    s = socket.create_connection(('127.0.0.1', int(sys.argv[1])), 1)
except OSError as error:
    sys.exit('connect ' + type(error).__name__)
s.settimeout(None)
s.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 500)
s.sendall(b'one\\n')
if not __import__('select').select([s], [], [], 2)[0]:
    s.sendall(b'two\\n')
    s.settimeout(2)
    sys.exit(f'late {s.recv(4)}')
sys.exit(None if s.recv(4) else 'closed')
"""
    pathlib.Path('client.py').write_text(client)
    words = command_line('', '--network', 'lab', '--faults',
                         'all,-request-lost,-reply-lost,-half-reply')[:-2]
    lines = run(0, [*words, sys.executable, 'client.py', '{port.db}']).stdout.splitlines()
    assert [line.partition('status 1: ')[2] for line in lines if line.startswith('error')] == [
        'closed', 'connect ConnectionRefusedError', "late b'one\\n'", 'connect TimeoutError',
        'TimeoutError: timed out', 'TimeoutError: [Errno 110] Connection timed out'], lines


def test_a_late_reply_arrives_while_the_next_request_is_queued():
    script = '''echo one >&3; read -rt 2 <&3 && exit
                read -rt 2 <&3 || exit 1; echo stale'''
    result = sweep(1, script, '--faults', 'late-reply', '--check', '! grep stale "$SEVER_OUTPUT"')
    assert outcomes(result) == ['check failed'], result


def test_a_sweep_that_cannot_save_its_result_does_not_pass():
    done = run(2, command_line(NOTIFY, '--out', 'out', '--check', 'mkdir -p out/junit.xml/x'))
    assert 'PASS' not in done.stdout and 'could not be saved' in done.stdout, done
    assert json.loads(pathlib.Path('out/sweep.json').read_text())['verdict'] == 'cannot run'


def test_a_request_that_has_moved_is_found_by_its_number():
    point = 'db,reply-lost,connection=1,request=2,offset=4,bytes=4,reply=4'
    sweep(1, 'ask a-longer-login || exit 0; ask pay', '--only', point, '--must-succeed')


def test_what_was_not_exercised_does_not_pass():
    assert 'no request' in sweep(2, 'true')['message']
    assert "'idle'" in sweep(3, NOTIFY, '--port', f'idle={serve()}')['message']
    result = sweep(3, f'{fail_in_runs("1|2")} || {NOTIFY}')
    assert outcomes(result) == ['not reached'] * 2 and result['totals']['survived'] == 0, result


def test_a_flaky_check_or_lasting_damage_is_not_a_finding():
    # The runs 3 and 4 have the two faults, unless run 3 fails.
    for runs, status in ('2', 2), ('3', 3), ('3|5', 3), ('[3-9]', 2), ('5', 2):
        result = sweep(status, NOTIFY, '--check', fail_in_runs(runs))
        assert result['totals']['findings'] == 0, result


def test_a_command_that_never_works_again_after_a_point_is_a_finding():
    result = sweep(1, f'{NOTIFY}; {fail_in_runs("[3-9]|??")}', '--recovery', '1s')
    assert 'in every run after request-lost' in result['final_test']['reason'], result
    assert 'final_test' not in sweep(2, f'{NOTIFY}; {fail_in_runs("[3-6]")}')


def test_a_setup_that_fails_or_hangs_ends_the_sweep():
    assert 'setup exited' in sweep(2, NOTIFY, '--setup', fail_in_runs('4'))['message']
    result = sweep(2, NOTIFY, '--setup', 'sleep 600', '--deadline', '100ms')
    assert 'setup did not end' in result['message'], result


def test_an_interrupt_reports_the_result_and_leaves_no_process():
    stall = f'{fail_in_runs("4")} || {{ setsid sleep 600 & echo $! >new; mv new pid; wait; }}'
    for arguments in [f'{NOTIFY}; {stall}'], [NOTIFY, '--check', stall]:
        sever = subprocess.Popen(command_line(*arguments, '--json'), stdout=subprocess.PIPE,
                                 preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        while not os.path.exists('pid'):
            assert sever.poll() is None
            time.sleep(0.01)
        sever.send_signal(signal.SIGINT)
        result = json.loads(sever.communicate(timeout=TIMEOUT_S)[0])
        assert sever.returncode == -signal.SIGINT
        assert result['verdict'] == 'unknown' and outcomes(result) == ['ok', 'left out'], result
        assert not os.path.exists('/proc/' + pathlib.Path('pid').read_text().strip())
        os.remove('pid')


def test_options_that_do_not_fit_are_refused():
    for options, message in (('--check true', 'add --sweep'),
                             ('--sweep --delay 1ms', 'one fault at a time'),
                             ('--sweep --port log/udp', 'uses UDP'),
                             ('--sweep --faults slow', 'not a fault of a sweep'),
                             ('--sweep --faults all,-all', 'leaves no fault'),
                             ('--sweep --only db,silence', 'not a point'),
                             (f'--sweep --only x{LOST_REPLY}', 'no --port')):
        assert message in run(2, f'sever with --port db {options} -- true'.split()).stderr
