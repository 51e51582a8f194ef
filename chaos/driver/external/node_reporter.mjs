// Adds what a Node.js program receives through TLS to the log of preload/preload.h.
// node_reporter.c puts the definition of `layout` before this text.
import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync } from 'node:fs';
import { TLSSocket } from 'node:tls';

const sessions = new WeakMap();
let sessionCount = 0;
let loggedBytes = 0;

function log(fields, data = Buffer.alloc(0)) {
  const event = Buffer.alloc(layout.size);
  const kept = loggedBytes < layout.budget ? data : data.subarray(0, layout.beginning);
  const sizes = { length: kept.length, unseenBytes: data.length - kept.length };
  loggedBytes += kept.length;
  for (const [name, value] of Object.entries({ ...fields, ...sizes, thread: process.pid })) {
    event.writeUInt32LE(value >>> 0, layout[name]);
  }
  try {
    appendFileSync(process.env[layout.variable], Buffer.concat([event, kept]));
  } catch {
    // Sever then finds the connection unreadable.
  }
}

const push = TLSSocket.prototype.push;
TLSSocket.prototype.push = function (data, ...rest) {
  if (Buffer.isBuffer(data)) {
    sessions.set(this, sessions.get(this) ?? ++sessionCount);
    log({ kind: layout.decrypts, connection: (process.pid << 12) + sessions.get(this) }, data);
  }
  return push.call(this, data, ...rest);
};

// The data of HTTP/2 bypasses the socket's stream.
subscribe('http2.client.stream.finish', ({ stream, headers }) => {
  if (stream.session?.encrypted) {
    log({ kind: layout.getsStatus, status: headers[':status'] });
  }
});
