// Serves TLS on port 7001, and HTTP/2 without TLS on port 7002. After a restart, the status is that
// in the file "status". The path is the size of the body.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createSecureServer, createServer } from 'node:http2';

const status = existsSync('lock') ? Number(readFileSync('status', 'utf8')) : 200;
writeFileSync('lock', existsSync('lock') ? 'restarted' : '');

function respond(request, response) {
  response.writeHead(status).end('x'.repeat(Number(request.url.slice(1))));
}

const keys = { key: readFileSync('key.pem'), cert: readFileSync('cert.pem') };
createServer(respond).listen(7002, '127.0.0.1');
createSecureServer({ ...keys, allowHTTP1: true }, respond).listen(7001, '127.0.0.1');
