"""Tests that a check cannot pass with an error inside TLS, HTTP/2 or a tunnel."""
import json
import os
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces', 'openssl', 'node', 'go', 'java', 'curl', 'etcd', 'gcc']
PROGRAMS = Path(__file__).parent / 'replies'
URL = 'https://127.0.0.1:7001/'
TRUST = 'SEVER_TRUST_EXIT_STATUS=1'
GO = {'http1': f'./client {URL}', 'http2': f'./client -http2 {URL}',
      'tls12': f'./client -tls12 {URL}', 'large': f'./client {URL}500000',
      'plain': './client -http2 http://127.0.0.1:7002/'}
# This client talks to a service, and to a daemon of its own that greets it with its argument.
TUNNEL = '''
import os, socket, sys
name = f'\\0daemon-{os.getpid()}'
daemon, client = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
daemon.bind(name)
daemon.listen()
client.connect(name)
daemon.accept()[0].sendall(sys.argv[1].replace('_', '\\r\\n').encode())
client.recv(999)
socket.create_connection(('127.0.0.1', 7001))
'''
EXEC = 'python3 tunnel.py "HTTP/1.1 101 UPGRADED_Connection: Upgrade_Upgrade: tcp__"'
# With an empty environment, the client does not even load the library.
STARTS = {'shell': GO['http1'], 'exec': f'env -i {GO["plain"]}',
          'spawn': 'python3 -c "import os, sys; os.posix_spawn(sys.argv[1], sys.argv[1:], {}); '
                   f'os.wait()" {GO["plain"]}'}
WITHOUT_PTRACE = '''
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
int main(int, char **arguments)
{
    struct sock_filter code[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
                                 BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_ptrace, 0, 1),
                                 BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                                 BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, code});
    return execvp(arguments[1], arguments + 1);
}
'''


def setup_function():
    shutil.copytree(PROGRAMS, '.', dirs_exist_ok=True)
    Path('tunnel.py').write_text(TUNNEL)
    Path('status').write_text('200')
    subprocess.run('openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem '
                   '-subj /CN=test -addext subjectAltName=IP:127.0.0.1'.split(), check=True)
    for name in 'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS', 'CURL_CA_BUNDLE':
        os.environ[name] = os.path.abspath('cert.pem')


def run_probe(verdict, check, status=200, launcher='node server.mjs', duration='2s', **options):
    """Runs a probe of a service that answers with this status after a restart."""
    Path('status').write_text(str(status))
    Path('lock').unlink(missing_ok=True)
    Path('chaos.yaml').write_text(json.dumps({
        'name': 'shop', 'duration': duration,
        'cluster': {'network': 'localhost', 'launcher': launcher, 'nodes': {'a': 7001}},
        'probes': {'cart': {'shell': check, 'every': '500ms', 'timeout': '20s'}},
        'timeline': [{'at': '1s', 'kill': 'a', 'for': '100ms'}], 'expect': ['serves again'],
        'audit': {'within': '15s' if status == 200 else '4s'}}))
    return ' '.join(sever(verdict, 'run chaos.yaml', **options).split())


def assert_readable(check):
    assert 'cannot read' not in run_probe(PASS, check)
    assert 'HTTP 503' in run_probe(FAIL, check, 503)


@pytest.mark.parametrize('way', GO)
def test_the_status_of_a_go_client_counts(way):
    subprocess.run(['go', 'build', 'client.go'], check=True)
    assert_readable(GO[way])


@pytest.mark.parametrize('way', ['fetch', 'https', 'http2'])
def test_the_status_of_a_node_client_counts(way):
    assert_readable(f'node client.mjs {way} {URL}')


def test_the_status_of_http2_in_openssl_counts():
    assert_readable(f'curl -sZ {URL}')


@pytest.mark.parametrize('start', STARTS.values(), ids=STARTS)
def test_a_go_client_counts_although_only_later_runs_start_it(start):
    subprocess.run(['go', 'build', 'client.go'], check=True)
    Path('check.sh').write_text(f'if [ -s lock ]; then {start}; else curl -s {URL}; fi')
    assert 'HTTP 503' in run_probe(FAIL, 'sh check.sh', 503)


def test_a_go_program_without_the_c_library_starts():
    Path('empty.go').write_text('package main\nfunc main() {}')
    subprocess.run(['go', 'build', '-buildmode=pie', 'empty.go'], check=True)
    run_probe(PASS, f'./empty && curl -s {URL}')


def test_without_ptrace_only_a_hidden_client_is_refused():
    subprocess.run(['go', 'build', 'client.go'], check=True)
    subprocess.run('gcc -x c - -o without-ptrace'.split(), input=WITHOUT_PTRACE, text=True,
                   check=True)
    assert 'HTTP 503' in run_probe(FAIL, f'curl -s {URL} | cat', 503, before=['./without-ptrace'])
    assert TRUST in run_probe(CANNOT_RUN, GO['http1'], duration='2m', before=['./without-ptrace'])


@pytest.mark.parametrize('check', [f'env -i curl -sk {URL}',
                                   'env -i grep TracerPid:.0 /proc/self/status'],
                         ids=['tls', 'untraceable'])
def test_a_client_that_escapes_the_library_and_the_tracer_is_refused(check):
    assert 'could hide an error' in run_probe(CANNOT_RUN, check, duration='2m')


@pytest.mark.parametrize('scheme', ['http', 'https'])
def test_etcdctl_needs_no_variable(scheme):
    url = f'{scheme}://127.0.0.1:7001'
    keys = '--cert-file cert.pem --key-file key.pem' if scheme == 'https' else ''
    assert 'cannot read' not in run_probe(
        PASS, f'etcdctl --endpoints {url} put a b',
        launcher=f'etcd --listen-client-urls {url} --advertise-client-urls {url} {keys} '
                 '--listen-peer-urls http://127.0.0.1:7003 --heartbeat-interval 20 '
                 '--election-timeout 200')


def test_the_tls_of_java_needs_the_variable():
    subprocess.run(['javac', 'Client.java'], check=True)
    subprocess.run('keytool -importcert -noprompt -file cert.pem -keystore trusted '
                   '-storepass secret'.split(), check=True)
    check = ('java -XX:TieredStopAtLevel=1 -Djavax.net.ssl.trustStore=trusted '
             f'-Djavax.net.ssl.trustStorePassword=secret Client {URL}')
    output = run_probe(CANNOT_RUN, check)
    assert "cannot read replies inside this client's TLS" in output and TRUST in output
    run_probe(PASS, f'{TRUST} {check}')


def test_a_tunnel_ends_a_long_run_at_once():
    began = time.monotonic()
    assert 'through SSH' in run_probe(CANNOT_RUN, 'python3 tunnel.py SSH-2.0-a_', duration='2m')
    assert time.monotonic() - began < 60


def test_the_variable_may_be_in_the_environment_and_excuses_no_visible_error():
    check = f'{EXEC} && curl -s {URL}'
    run_probe(PASS, check, SEVER_TRUST_EXIT_STATUS='1')
    assert 'HTTP 503' in run_probe(FAIL, check, 503, SEVER_TRUST_EXIT_STATUS='1')


def test_a_try_refuses_a_tunnel_and_saves_the_variable():
    def try_check(verdict, check):
        return ' '.join(sever(verdict, 'try', '--only', 'kill all', '--save', 'saved', '--check',
                              check, '--', 'node', 'server.mjs').split())
    assert 'such as docker exec' in try_check(CANNOT_RUN, EXEC)
    try_check(PASS, f'{TRUST} {EXEC} && curl -sf {URL}')
    assert TRUST in Path('saved/kill-all.yaml').read_text()
