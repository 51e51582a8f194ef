"""Pays for one order, and retries each request that fails."""
import argparse
import http.client
import ssl
import sys
import uuid

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument('port', type=int)
parser.add_argument('--tls', metavar='CERTIFICATE', help='use TLS, and trust this certificate')
parser.add_argument('--idempotent', action='store_true', help='send an idempotency key')
parser.add_argument('--timeout', type=float, default=1, help='seconds to wait for a reply')
options = parser.parse_args()

bank = http.client.HTTPConnection('localhost', options.port, timeout=options.timeout)
if options.tls:
    bank = http.client.HTTPSConnection('localhost', options.port, timeout=options.timeout,
                                       context=ssl.create_default_context(cafile=options.tls))


def post(path: str) -> bool:
    headers = {'Idempotency-Key': str(uuid.uuid4())} if options.idempotent else {}
    for _ in range(3):
        try:
            bank.request('POST', path, headers=headers)
            if bank.getresponse().read() == b'ok':
                return True
        except (OSError, http.client.HTTPException) as error:
            print(f'{path} failed: {error}')
        bank.close()
    return False


is_paid = post('/login') and post('/charge')
print('The checkout has ended.')
sys.exit(0 if is_paid else 1)
