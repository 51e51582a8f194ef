"""An HTTP server for every workload, with the behaviours that table.py describes.

usage: server.py SETTINGS NAME ADDRESS DIRECTORY PEERS

A request is `GET /OPERATION/ARGUMENT/...`, or a command that resp.py translates.

The nodes replicate through the record of the run, which no fault reaches, so they are correct
unless their behaviour says otherwise. Each node also syncs its requests to a journal in its
directory, and reads it when it starts, so that disk faults affect it. A defect begins at a restart,
or at a fixed time if the timeline has none.
"""
import json
import os
import signal
import socket
import sys
import threading
import time

import resp
from record import Record
from store import (DELAYED_HEADER, ERROR, GARBAGE, INVENTED, MISMATCH, OK, REFUSED, Operation,
                   damage)

PORT = 8080
RESTART_STATUS = 12
HEARTBEAT_S, SILENCE_S = 0.05, 0.25
SLOW_S, LAG_S, LOADING_S, DEFECT_AT_S = 0.22, 0.3, 0.7, 0.8
START_S = {'slow-start': 4}
RESTART_S = {'slow-restart': 0.4, 'very-slow-restart': 2}
OPERATIONS_BEFORE_DEFECT = 2


def hang():
    threading.Event().wait()


def encode_http(status, result):
    body = json.dumps(result).strip('"') if result is not None else ''
    return f'HTTP/1.0 {status} Status\r\nContent-Length: {len(body)}\r\n\r\n{body}'


class Server:
    def __init__(self, settings, name, address, directory, peers):
        self.settings, self.name, self.address = settings, name, address
        self.peers = peers.split(',')
        run_directory = os.path.dirname(os.path.dirname(directory))
        # The oracle does not judge the runs without faults that Sever adds for its own purposes.
        judged = run_directory.removesuffix('/rehearsal').removesuffix('/control')
        records = settings['records'] if judged == run_directory else None
        self.record = Record(run_directory, records, name)
        spared = settings['second_seed_only'] and not judged.endswith('-2')
        self.behaviour = 'healthy' if spared else settings['behaviour']
        self.has_defect = settings['has_defect'] and not spared
        if self.behaviour == 'data-outside':
            os.listdir(directory)  # This must not count as reading data back.
            directory = os.path.dirname(directory)
        self.journal = open(f'{directory}/journal', 'ab+', buffering=0)
        self.silent_peers = set()
        self.reported_role = None
        self.loaded = False
        self.loading_until = None

    def start(self):
        with open('pid', 'w') as file:
            file.write(str(os.getpid()))
        signal.signal(signal.SIGCONT, lambda *_: self.record.add('resume'))
        signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
        with self.record:
            self.restarted = any(each['node'] == self.name for each in self.record.find('start'))
            self.record.add('restart' if self.restarted else 'start', behaviour=self.behaviour)
            if self.restarted:
                self.begin_defect()
        self.log('starting')
        self.exit_if_broken('keeps-exiting', RESTART_STATUS)
        if self.shows('stays-down') or self.is_broken_by_startup():
            self.record.add('stuck')
            hang()
        time.sleep(START_S.get(self.behaviour, 0))
        if self.restarted:
            time.sleep(RESTART_S.get(self.behaviour, 0))
        if not (self.restarted and self.behaviour == 'loads-on-demand'):
            self.load()
        if len(self.peers) > 1:
            threading.Thread(target=self.exchange_heartbeats).start()
        listener = socket.create_server((self.address, self.settings['port']))
        if self.settings['client'] == 'on-node':
            local = socket.create_server(('127.0.0.1', PORT))
            threading.Thread(target=self.accept, args=[local]).start()
        self.record.add('listen')
        self.accept(listener)

    def log(self, line):
        if self.behaviour != 'logs-nothing':
            os.write(1, f'{line}\n'.encode())

    def accept(self, listener):
        while True:
            threading.Thread(target=self.serve, args=listener.accept()).start()

    def is_broken_by_startup(self):
        return (self.behaviour == 'never-starts-again' and self.restarted
                and not self.record.find('operation'))

    def exit_if_broken(self, behaviour, status):
        if self.shows(behaviour):
            self.record.add('crash')
            os._exit(status)

    def load(self):
        self.journal.seek(0)
        self.journal.read()
        self.loaded = True

    def load_on_demand(self):
        self.loading_until = self.loading_until or time.monotonic() + LOADING_S
        if time.monotonic() > self.loading_until:
            self.load()

    def shows(self, *behaviours):
        return self.behaviour in behaviours and bool(self.record.find('defect'))

    def shows_here(self, behaviour):
        return self.shows(behaviour) or self.name != 'n1' and self.shows(f'{behaviour}-on-some')

    def workload_so_far(self):
        return [each for each in self.record.find('operation')
                if not each['direct'] and (each['wrote'] or each['name'] == 'echo')]

    def begin_defect(self):
        if (not self.has_defect or self.record.find('defect')
                or len(self.workload_so_far()) < OPERATIONS_BEFORE_DEFECT):
            return
        writes = [each['id'] for each in self.record.find('operation') if each['wrote']]
        lost = {'loses-all': writes, 'loses-last': writes[len(writes) // 2:]}
        if self.behaviour == 'crashes':
            self.log('panic: the defect has begun')
        self.record.add('defect', lost=lost.get(self.behaviour.removesuffix('-on-one'), []))
        self.record.refresh()

    def visible(self, writes, name):
        """Returns the writes that this node knows of."""
        if self.behaviour == 'lags' and self.name != 'n1' and name in ('read', 'final', 'poll'):
            limit = time.monotonic() - LAG_S
            return [each for each in writes if each['at'] < limit or each['name'] == 'setup']
        if self.shows('grants-twice'):  # Every earlier owner seems to have released the lock.
            return writes + [each | {'wrote': [['released', each['wrote'][0][1]]]}
                             for each in writes]
        if self.shows('forgets-locks'):
            restart = max((each['at'] for each in self.record.find('restart')), default=0)
            return [each for each in writes if each['at'] > restart]
        if self.behaviour == 'forgets-while-cut' and self.silent_peers:
            return writes[len(writes) // 2:]
        for defect in self.record.find('defect'):
            if self.behaviour == 'two-masters':
                return [each for each in writes if each['at'] < defect['at']
                        or (each['node'] == 'n1') == (self.name == 'n1')]
            if self.name == 'n3' or not self.behaviour.endswith('-on-one'):
                return [each for each in writes if each['id'] not in defect['lost']]
        return writes

    def falsify(self, result, name, request):
        """A single wrong response must not go to a request for which nobody may be waiting."""
        first = not request['delayed'] and not any(
            each['falsified'] for each in self.record.find('operation'))
        if (self.shows('garbage') or self.shows('garbage-once') and first
                or self.shows('garbage-at-the-end') and name == 'final'):
            return damage(result, name, GARBAGE)
        if self.shows('invents-once') and first:
            return damage(result, name, INVENTED)
        return result[::-1] if self.shows('reverses') and name == 'final' else result

    def rejection(self):
        """Returns the status with which this node rejects an operation now, or None."""
        if self.shows('errors-once') and not self.record.find('error'):
            self.record.add('error')
            return ERROR
        if self.shows('stays-locked'):
            return MISMATCH
        if self.shows_here('errors') or self.shows('stays-down', 'leader-only-errors'):
            return ERROR
        if self.shows('errors-mostly') and len(self.record.find('operation', self.name)
                                               + self.record.find('rejection', self.name)) % 4:
            return ERROR
        if self.behaviour.startswith('leader-only') and self.name != 'n1':
            return REFUSED
        if self.shows('refuses') or not self.loaded or self.has_resigned():
            return REFUSED
        try:
            self.journal.write(b'request\n')
            os.fsync(self.journal.fileno())
        except OSError:
            return REFUSED

    def execute(self, name, arguments, request):
        if not self.loaded:
            self.load_on_demand()
        if status := self.rejection():
            self.record.add('rejection', **request, name=name)
            return status, 'unavailable'
        writes = [each for each in self.record.find('operation') if each['wrote']]
        visible = self.visible(writes, name)
        done, right = (Operation(earlier, self.settings['kind'], name, arguments)
                       for earlier in (visible, writes))
        if self.shows('swaps-blindly') and name == 'cas':
            key, _, value = arguments
            done = Operation(visible, self.settings['kind'], 'write', [key, value])
        result = self.falsify(done.result, name, request)
        known = {each['id'] for each in visible}
        self.record.add(
            'operation', **request, name=name, arguments=arguments, result=result,
            wrote=done.wrote, keys_read=done.keys_read, falsified=result != done.result,
            wrong=(done.status, result) != (right.status, right.result),
            missed=[each['id'] for each in writes if each['id'] not in known
                    and any(key in done.keys_read for key, _ in each['wrote'])])
        return done.status, result

    def respond(self, name, arguments, request):
        with self.record:
            first = self.workload_so_far()[:1]
            if (first and self.settings['timed'] and not request['direct']
                    and time.monotonic() > first[0]['at'] + DEFECT_AT_S):
                self.begin_defect()
                if self.behaviour == 'exits-once' and not self.record.find('exit'):
                    self.record.add('exit')
                    os._exit(RESTART_STATUS)
            self.exit_if_broken('crashes', 70)
            self.exit_if_broken('keeps-exiting', RESTART_STATUS)
            if name in ('ready', 'role'):
                return OK, self.role()
        if self.shows_here('hangs'):
            hang()
        if self.behaviour == 'slow':
            time.sleep(SLOW_S)
        while self.behaviour == 'waits' and self.silent_peers:
            time.sleep(HEARTBEAT_S)
        with self.record:
            return self.execute(name, arguments, request)

    def answer(self, connection, peer, words, encode, delayed=False):
        # Sever's own requests, before and after the workload, come from the node's address.
        request = {'id': f'{self.name}-{time.monotonic_ns()}', 'arrived': time.monotonic(),
                   'direct': peer[0] == self.address, 'delayed': delayed}
        name, *arguments = [int(word) if word.isdigit() else word for word in words]
        if not request['direct']:
            self.log('a client has sent a request')
        connection.sendall(encode(*self.respond(name, arguments, request)).encode())
        if name not in ('ready', 'role'):
            self.record.add('response', id=request['id'])

    def serve_http(self, connection, peer, lines):
        words = lines.readline().split()
        headers = list(iter(lambda: lines.readline().strip(), ''))
        if words:
            self.answer(connection, peer, words[1].split('/')[1:], encode_http,
                        DELAYED_HEADER in headers)

    def serve_resp(self, connection, peer, lines):
        while command := resp.read_command(lines):
            self.answer(connection, peer, resp.translate(command),
                        lambda *reply: resp.reply(self.settings['client'], command, *reply))

    def serve(self, connection, peer):
        serve = self.serve_resp if self.settings['client'] in resp.ROLES else self.serve_http
        try:
            with connection, connection.makefile() as lines:
                serve(connection, peer, lines)
        except ConnectionError:
            pass

    def has_resigned(self):
        return self.behaviour == 'fails-over' and self.name == 'n1' and len(self.silent_peers) == 2

    def role(self):
        """n1 leads the first term, and n2 the second."""
        term = 2 if self.record.find('election') else 1
        leads = self.name == f'n{term}' and not self.has_resigned() and not self.shows('leaderless')
        leads = leads or self.name == 'n2' and self.shows('two-masters')
        if self.reported_role != (leads, term):
            self.reported_role = leads, term
            self.record.add('role', leads=leads, term=term)
        return f'{"leader" if leads else "follower"} {term}'

    def exchange_heartbeats(self):
        channel = socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        channel.bind((self.address, PORT))
        heard = {}
        while True:
            for peer in set(self.peers) - {self.address}:
                channel.sendto(self.name.encode(), (peer, PORT))
            time.sleep(HEARTBEAT_S)
            now = time.monotonic()
            try:
                while True:
                    heard[channel.recv(16).decode()] = now
            except BlockingIOError:
                pass
            silent = {peer for peer in heard if now - heard[peer] > SILENCE_S}
            if silent != self.silent_peers:
                self.react_to_silence(silent)

    def react_to_silence(self, peers):
        self.silent_peers = peers
        self.record.add('silence', peers=sorted(peers))
        if self.behaviour in ('fails-over', 'shuts-down') and (self.name, peers) == ('n2', {'n1'}):
            self.record.add('election')
        if self.behaviour == 'shuts-down' and self.name == 'n1' and len(peers) == 2:
            self.record.add('shutdown')
            os._exit(0)


if __name__ == '__main__':
    with open(sys.argv[1]) as settings:
        Server(json.load(settings), *sys.argv[2:]).start()
