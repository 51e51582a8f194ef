"""A name server for tests. It gives every name the IPv4 address 192.0.2.1 and no other record.

Usage: name_server.py ADDRESS PORT. It prints its port when it is ready.
"""
import socket
import sys

TYPE_A = b'\0\1'
ANSWER = b'\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4' + socket.inet_aton('192.0.2.1')

server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((sys.argv[1], int(sys.argv[2])))
print(server.getsockname()[1], flush=True)
while True:
    query, client = server.recvfrom(512)
    question = query[12:query.index(0, 12) + 5]
    found = question[-4:-2] == TYPE_A
    header = query[:2] + b'\x81\x80\0\1\0' + bytes([found]) + b'\0\0\0\0'
    server.sendto(header + question + (ANSWER if found else b''), client)
