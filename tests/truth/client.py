"""The programs that a user would write for server.py.

usage: client.py program PORT ADDRESS
       client.py tests PORT ADDRESS RUN_DIRECTORY SECONDS_BUSY SECONDS_IDLE
       client.py skip PORT ADDRESS RUN_DIRECTORY SECONDS_BUSY SECONDS_IDLE
       client.py check PORT ADDRESS HISTORY
"""
import json
import os
import socket
import sys
import threading
import time

from record import Record
from store import DELAYED_HEADER, ERROR, MISMATCH, OK, REFUSED

PROMPT_S = 0.1
ARGUMENTS = 'key', 'from', 'to', 'value', 'element', 'delta', 'amount', 'msg', 'echo', 'owner'
RESULTS = {'send': 'offset', 'generate': 'id', 'echo': 'echo', 'txn': 'txn', 'acquire': 'token'}


def get(server, words, timeout):
    began = time.monotonic()
    try:
        with socket.create_connection(server, timeout) as connection:
            header = DELAYED_HEADER + '\r\n' if time.monotonic() > began + PROMPT_S else ''
            path = '/'.join(map(str, words))
            connection.sendall(f'GET /{path} HTTP/1.0\r\n{header}\r\n'.encode())
            head, body = connection.makefile().read().split('\n\n')
            return int(head.split()[1]), body
    except ConnectionRefusedError as error:
        return REFUSED, str(error)
    except (OSError, ValueError) as error:
        return ERROR, str(error)


def perform(server, request):
    name = request['type']
    if name == 'init':
        return {}
    words = [request[field] for field in ARGUMENTS if field in request]
    if name == 'txn':
        words = [json.dumps(request['txn'], separators=(',', ':'))]
    if name == 'poll':
        [words] = request['offsets'].items()
    status, body = get(server, [name, *words], 30)
    if status == MISMATCH:
        return {'swapped': False} if name == 'cas' else {'type': 'error', 'code': 22}
    if status != OK:
        return {'type': 'error', 'code': 11 if status == REFUSED else 13, 'text': body}
    if name == 'role':
        return {'role': body.split()[0], 'term': int(body.split()[1])}
    try:
        result = json.loads(body or 'null')
    except ValueError:
        result = body
    return {'msgs': {words[0]: result}} if name == 'poll' else {RESULTS.get(name, 'value'): result}


def program(server):
    """Translates Maelstrom's protocol into HTTP."""
    lock = threading.Lock()

    def respond(message):
        request = message['body']
        body = {'type': request['type'] + '_ok', 'in_reply_to': request['msg_id']}
        body |= perform(server, request)
        with lock:
            print(json.dumps({'src': message['dest'], 'dest': message['src'], 'body': body}),
                  flush=True)

    for line in sys.stdin:
        threading.Thread(target=respond, args=(json.loads(line),), daemon=True).start()
    os._exit(0)


def tests(server, run_directory, busy_s, idle_s, may_skip=False):
    """Tolerates outages, but demands that the last request succeeds.

    A pass needs a request during each fault, so an unanswered request must not hold up the next
    one for as long as a fault lasts."""
    end = time.monotonic() + float(busy_s)
    while time.monotonic() < end:
        request = threading.Thread(target=get, args=(server, ['echo', 1], 1))
        request.start()
        request.join(0.07)
        time.sleep(0.03)
    passed = get(server, ['echo', 1], 1) == (OK, '1') or may_skip
    time.sleep(float(idle_s))
    Record(run_directory, None, 'tests').add('tests', passed=passed)
    sys.exit(not passed)


def skip(*arguments):
    """These tests skip themselves if their service is down."""
    tests(*arguments, may_skip=True)


def check(server, history):
    passed = os.path.exists(history) and get(server, ['echo', 1], 2)[0] == OK
    Record(os.path.dirname(history), None, 'check').add('check', passed=passed)
    sys.exit(not passed)


if __name__ == '__main__':
    role, port, address, *rest = sys.argv[1:]
    roles = {'program': program, 'tests': tests, 'skip': skip, 'check': check}
    # The address is passed as bytes, because a string would load the slow IDNA codec.
    roles[role]((address.encode(), int(port)), *rest)
