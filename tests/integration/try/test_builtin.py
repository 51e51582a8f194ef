"""Compares the built-in curl and redis-cli with the real programs, and tests that Sever sees the
replies to any client. The commands go straight to Sever's client program."""
import gzip
import json
import os
import re
import shutil
import socket
import socketserver
import ssl
import subprocess
import threading
from pathlib import Path

from harness import also_as_nobody, wait_until

REQUIRES = ['curl', 'redis-cli', 'openssl']

PLAIN_CURL = r'''
curl URL/200
curl http://URL/404?key=a
curl --url 'URL/200?a=1&b=%2F#part' -4 --http1.1
curl URL/x/../200 -A agent
curl -X PUT -d 1 -d b=2 --data-ascii c --data-binary 'd e' --data-raw @f URL/201
curl -sSLXPOST -dvalue URL/307
curl -X POST URL/200
curl -d '' URL/200
curl --data-urlencode 'a=b&c/é' --data-urlencode =x+y --data-urlencode z: URL/200
curl -G -d a=1 --data-urlencode 'b=/?' 'URL/200?c=2'
curl -G -X PUT -d a=1 URL/200
curl --json '{"a":' --json '[1, 2]}' URL/200
curl --json 1 -H 'accept: text/plain' -H 'Empty;' -H User-Agent: -H Host:example URL/200
curl -d "{\"a\": \"\$x \n \\\"}" -d a\ b'"'"'" URL/200
curl -H "Authorization: Bearer $TOKEN" -d ${TOKEN}x URL/200
curl -d 1 URL/302
curl -L -d 1 URL/302
curl -L -X PUT -d 1 URL/301
curl -L --post301 --post302 --post303 -d 1 URL/303
curl -L -u me:secret URL/307
curl --location-trusted -u me:secret URL/307
curl -L URL/loop
curl me:secret@URL/401
curl -iL URL/307
curl -I URL/200
curl -f URL/503
curl -fi URL/503
curl --fail-with-body URL/503
curl -f URL/503 2>/dev/null
curl -f URL/503 2>&1 >/dev/null
curl -f URL/503 > /dev/null 2>&1 </dev/null
curl URL/200 1>&2
curl -qsf URL/503
curl -q URL/503
curl -v -d 1 URL/200
curl -si -o /dev/null -w '%{http_code}\n' URL/500
curl -f -w 'status %{response_code}' URL/500
curl -g 'URL/200?a[1]={b}'
curl --compressed URL/gzip
curl -m 50 --connect-timeout 40.5 URL/200
curl URL/close
curl URL/short
curl URL/garbage
curl -w %{http_code} localhost:CLOSED
'''
OTHER_CURL = r'''
curl 'URL/20[0-1]'
curl 'URL/{200,201}'
curl URL/200 URL/201
curl -d @file URL/200
curl -d fil? URL/200
curl --data-urlencode a@file URL/200
curl -d ~ URL/200
curl -d "$(echo 1)" URL/200
curl -d "$UNSET" URL/200
curl -F a=1 --no-such-option URL/200
curl -o out URL/200
curl -w '%{size_download}' URL/200
curl URL/200 >out
curl URL/200 # comment
curl URL/200; echo more
curl URL/200 -d
curl -I -d 1 URL/200
'''
REPLIES = {
    b'nil': b'$-1\r\n', b'number': b':-7\r\n', b'empty': b'*0\r\n', b'close': b'',
    b'bulk': b'$5\r\na\r\n\0b\r\n', b'long': b'$99999\r\n' + b'x' * 99999 + b'\r\n',
    b'nested': b'*4\r\n$0\r\n\r\n*2\r\n:1\r\n*-1\r\n*0\r\n-ERR inner\r\n',
    b'error': b'-READONLY no\r\n', b'9': b'-ERR range\r\n', b'garbage': b'HTTP/1.1 400 Bad\r\n',
    b'moved': b'-MOVED 1 127.0.0.1:PORT\r\n', b'ask': b'-ASK 1 127.0.0.1:PORT\r\n'}


class Http(socketserver.StreamRequestHandler):
    """The path names the response."""

    def handle(self):
        head = b''
        while (line := self.rfile.readline()).strip():
            head += line
        length = re.search(rb'Content-Length: (\d+)', head)
        self.server.requests.append(head + self.rfile.read(int(length[1]) if length else 0))
        name = head.split()[1].split(b'?')[0].split(b'/')[-1]
        status = name if name.isdigit() else b'200'
        header = b'Location: http://127.0.0.1:%d/200' % self.server.server_address[1]
        body = b'one\0two\n'
        if name == b'hang':
            self.rfile.read()
        if name in (b'close', b'hang'):
            return
        if name == b'loop':
            status, header = b'302', b'Location: /loop'
        if name == b'gzip':
            header, body = b'Content-Encoding: gzip', gzip.compress(body)
        response = b'HTTP/1.1 %s X\r\n%s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s' % (
            status, header, len(body) + (name == b'short'), body)
        self.wfile.write(b'-ERR\r\n' if name == b'garbage' else response)


class Redis(socketserver.StreamRequestHandler):
    """The last word names the reply. A repeated command succeeds."""

    def handle(self):
        self.server.requests.append('connection')
        while line := self.rfile.readline():
            words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2]
                     for _ in range(int(line[1:]))]
            reply = REPLIES.get(b'' if words in self.server.requests else words[-1], b'+OK\r\n')
            self.server.requests.append(words)
            if not reply:
                return
            self.wfile.write(reply.replace(b'PORT', b'%d' % self.server.server_address[1]))


class Rig:
    """This is a server, and the client program of a calibrated client or a check."""

    def __init__(self, handler, check=None, tls=None, **environment):
        self.server = socketserver.ThreadingTCPServer(('127.0.0.1', 0), handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.closed = socket.socket()
        self.closed.bind(('127.0.0.1', 0))
        if not check:
            Path('.curlrc').write_text('silent\nshow-error\nnoproxy = "*"\n'
                                       'write-out = "%{stderr}sever-http-status=%{http_code}\\n"')
        settings = {'questions': {'ready': self.expand(check or '')}, 'calibrated': not check,
                    'check': bool(check), 'concurrent': bool(check)}
        inherited = {name: value for name, value in os.environ.items()
                     if not name.lower().endswith('_proxy')}
        self.client = subprocess.Popen(
            ['sever', 'answer'], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env={**inherited, 'SEVER_QUESTIONS': json.dumps(settings), 'CURL_HOME': os.getcwd(),
                 **{name: self.expand(value) for name, value in environment.items()}})
        self.call(type='init')

    def expand(self, text):
        for old, new in (('URL', 'localhost:PORT'), ('PORT', self.server.server_address[1]),
                         ('CLOSED', self.closed.getsockname()[1]), ('{', '{{'), ('}', '}}')):
            text = text.replace(old, str(new))
        return re.sub(r'([$%])\{(\{\w+\})\}', r'\1\2', text)

    def call(self, **body):
        self.server.requests = []
        print(json.dumps({'src': 'c0', 'dest': 'n1', 'body': body}), file=self.client.stdin,
              flush=True)
        line = re.sub(r'after \d+ m', 'after some m', self.client.stdout.readline())
        differing = 'cpu_ns', 'discarded', 'request', 'shell_cause', 'unconnected'
        return {**json.loads(line)['body'], **dict.fromkeys(differing)}

    def send(self, command, timeout_ms=60000):
        return self.call(type='write', tag=1, target=self.expand(command), timeout_ms=timeout_ms)

    def count_page_faults_of_children(self):
        return int(Path(f'/proc/{self.client.pid}/stat').read_text().split()[10])

    def compare(self, command, is_built_in=True, assignment=''):
        real = self.send(f'{assignment}command {command}'), self.server.requests
        assert not real[0]['not_sent'], real
        before = self.count_page_faults_of_children()
        assert (self.send(assignment + command), self.server.requests) == real, command
        assert (self.count_page_faults_of_children() == before) == is_built_in, command


def test_a_plain_curl_behaves_like_the_real_one():
    rig = Rig(Http, TOKEN='abc')
    for command in PLAIN_CURL.strip().splitlines():
        rig.compare(command)
    rig.compare(f'{shutil.which("curl")} \\\n  -d {"x" * 5000} URL/200\n')


def test_anything_else_stays_a_command():
    Path('file').write_text('content')
    rig = Rig(Http)
    for command in OTHER_CURL.strip().splitlines():
        rig.compare(command, is_built_in=False)


def test_the_users_own_programs_are_run():
    Path('curl').write_text('#!/bin/sh\necho curl/7.88.1 is mine\n')
    Path('curl').chmod(0o755)
    shutil.copy('/bin/echo', 'redis-cli')
    rig = Rig(Http, PATH=f'.:{os.environ["PATH"]}')
    assert rig.send('curl URL/200')['quote'] == 'curl/7.88.1 is mine'
    rig.compare('redis-cli -p CLOSED ping', is_built_in=False)


def test_proxies_apply_as_they_do_to_the_real_curl():
    rig = Rig(Http, http_proxy='http://URL')
    rig.compare('curl URL/200')
    assert rig.server.requests[0].startswith(b'GET /200')
    rig.compare('curl -qs URL/200')
    assert rig.server.requests[0].startswith(b'GET http://')


def make_tls():
    subprocess.run('openssl req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout key -out cert',
                   shell=True, check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain('cert', 'key')
    return tls


def test_https_is_built_in_without_verification():
    rig = Rig(Http, tls=make_tls())
    rig.compare('curl -k -d 1 https://URL/200')
    assert rig.server.requests
    rig.compare('curl https://URL/200', is_built_in=False)


def test_the_users_timeout_differs_from_the_deadline():
    rig = Rig(Http)
    for curl in ('curl', 'command curl'):
        response = rig.send(f'{curl} -m 0.05 URL/hang')
        assert (response['exit_status'], response['timed_out']) == (28, False)
        assert rig.send(f'{curl} -m 50 URL/hang', timeout_ms=50)['timed_out']
    with socket.create_server(('127.0.0.1', 0)) as silent:
        assert rig.send(f'redis-cli -p {silent.getsockname()[1]} ping', timeout_ms=50)['timed_out']


def test_a_plain_redis_cli_behaves_like_the_real_one():
    rig = Rig(Redis)
    for name in REPLIES:
        for options in ('', '-e', '-c', '-c -e'):
            rig.compare(f'redis-cli -p PORT {options} get {name.decode()}')
    for options in ('-h localhost --raw', '-a secret -n 2 -c', '-a error -n 2', '-n 9', '-p CLOSED',
                    '--user me --pass secret --no-auth-warning', '-e >/dev/null 2>&1'):
        rig.compare(f'redis-cli -p PORT {options} set "a b" "" -1 moved')
    for words in ('--no-raw get nil', '-r 2 ping', 'info', '-x set a'):
        rig.compare(f'redis-cli -p PORT {words}', is_built_in=False)
    Rig(Redis, REDISCLI_AUTH='secret').compare('redis-cli -p PORT ping')
    Rig(Redis, WORD='a secret').compare('redis-cli -p PORT ping',
                                        assignment='REDISCLI_AUTH="$WORD" ')


@also_as_nobody
def test_the_status_does_not_depend_on_the_spelling():
    Path('put.sh').write_text(f'{shutil.which("curl")} -q -D - -w done "$1" >/dev/null 2>&1\n')
    rig = Rig(Http)
    for command in ('curl URL/503 2>/dev/null | cat', 'sh put.sh URL/503', 'x=$(curl -v URL/503)',
                    'curl URL/200; curl -f URL/503 || true', 'env -u LD_PRELOAD curl URL/503',
                    'python3 -c "import subprocess; subprocess.run([\'curl\', \'URL/503\'])"'):
        assert rig.send(command)['http_status'] == 503, command
        assert rig.send('true')['http_status'] == 0
    assert rig.send('curl URL/200; curl localhost:CLOSED; true')['http_status'] == 0


def test_a_check_reports_its_status_and_obeys_the_users_configuration():
    for check in ('curl -s URL/500', 'curl -s URL/500 | cat'):
        assert Rig(Http, check).call(type='ready')['http_status'] == 500
    Path('.curlrc').write_text('header = "Mine: 1"\n')
    rig = Rig(Http, 'curl URL/200')
    rig.call(type='ready')
    assert b'Mine: 1' in rig.server.requests[0]


def count_replies(handler, check, tls=None):
    """Returns the successes and the last error of a check that exits with 0."""
    response = Rig(handler, check, tls).call(type='ready')
    assert response['type'] == 'ready_ok', response
    return response['successes'], response['last_error'], response['ends_with_error']


def test_a_check_reports_the_errors_of_any_client():
    Path('get.py').write_text(
        'import http.client, ssl, sys\n'
        'for path in sys.argv[3:]:\n'
        '    client = http.client.HTTPConnection(sys.argv[2])\n'
        '    if sys.argv[1] == "https":\n'
        '        context = ssl._create_unverified_context()\n'
        '        client = http.client.HTTPSConnection(sys.argv[2], context=context)\n'
        '    client.request("GET", path)\n'
        '    client.getresponse()\n')
    for scheme, tls in ('http', None), ('https', make_tls()):
        for check, replies in (
                (f'python3 get.py {scheme} URL /503', (0, 'HTTP 503', True)),
                (f'python3 get.py {scheme} URL /503 /200', (1, 'HTTP 503', False)),
                (f'curl -sk {scheme}://URL/200 | cat; curl -sk {scheme}://URL/500',
                 (1, 'HTTP 500', True))):
            assert count_replies(Http, check, tls) == replies, check
    for check in 'redis-cli -p PORT get error', 'redis-cli -p PORT get error | cat':
        assert count_replies(Redis, check) == (0, 'READONLY no', True)


def test_a_check_that_cannot_fail_is_found():
    Path('lenient.sh').write_text('curl -sf "$1"; echo done')
    for check in 'true', 'test -e file || true', 'sh lenient.sh URL/200':
        rig = Rig(Http, check)
        wait_until(lambda rig=rig: rig.call(type='ready')['cannot_fail'])
    for check in 'test -d /', 'test -d / || exit 1; ls || true', 'true && curl -s URL/200':
        assert not Rig(Http, check).call(type='ready')['cannot_fail']
