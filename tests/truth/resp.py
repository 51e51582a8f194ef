"""Lets server.py speak the Redis protocol, so that Sever's built-in drivers can be its clients."""
from store import ERROR, MISMATCH, OK, REFUSED

OPERATIONS = {'GET': 'read', 'SET': 'write', 'CAS': 'cas', 'APPEND': 'append', 'SADD': 'add',
              'INCRBY': 'add', 'SMEMBERS': 'read', 'INFO': 'role', 'PING': 'ready',
              'SCARD': 'ready', 'DBSIZE': 'ready'}
FIXED_REPLIES = {'SET': '+OK', 'CAS': ':1', 'APPEND': ':1', 'SADD': ':1', 'INCRBY': ':1',
                 'PING': '+PONG', 'SCARD': ':0', 'DBSIZE': ':0'}
ROLES = {'redis': {'leader': 'master', 'follower': 'slave'},
         'raftkv': {'leader': 'leader', 'follower': 'follower'}}
REFUSALS = {'redis': '-LOADING the data', 'raftkv': '-NOQUORUM there is no majority'}


def read_command(lines):
    """Returns the words of the next command, or none at the end of the connection."""
    count = int(lines.readline()[1:] or 0)
    return [lines.readline().strip() for _ in range(2 * count)][1::2]


def translate(command):
    """Returns the operation and its arguments. A set or a counter has no key in the store."""
    return [OPERATIONS[command[0]], *(word for word in command[1:]
                                      if word not in ('set', 'counter'))]


def encode(value):
    if isinstance(value, list):
        return '\r\n'.join([f'*{len(value)}', *map(encode, value)])
    return f'${len(str(value))}\r\n{value}' if value else '$-1'


def reply(system, command, status, result):
    if status != OK:
        return {MISMATCH: ':0', ERROR: '-ERR internal', REFUSED: REFUSALS[system]}[status] + '\r\n'
    if command[0] == 'INFO':
        role, term = result.split()
        result = (f'role:{ROLES[system][role]}\r\nterm:{term}\r\n'
                  'connected_slaves:2\r\nmaster_link_status:up\r\n')
    return (FIXED_REPLIES.get(command[0]) or encode(result)) + '\r\n'
