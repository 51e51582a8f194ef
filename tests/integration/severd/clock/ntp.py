"""An NTP server that reports the time 1000 s once (serve HOST), and its client (HOST PORT)."""
import socket
import struct
import sys

peer = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
peer.settimeout(25)
if sys.argv[1] == "serve":
    peer.bind((sys.argv[2], 0))
    print(peer.getsockname()[1], flush=True)
    request, client = peer.recvfrom(48)
    stamp = struct.pack("!Q", 1000 << 32)
    peer.sendto(b"\x24\x02" + bytes(14) + stamp + request[40:] + stamp + stamp, client)
else:
    peer.sendto(b"\x23" + bytes(39) + struct.pack("!Q", 7 << 32), (sys.argv[1], int(sys.argv[2])))
    print(*(value / 2**32 for value in struct.unpack("!4Q", peer.recv(48)[16:])))
