// A shop with a pool of connections to the bank. README.md lists the values of DEFECT.
const http = require('node:http');
const net = require('node:net');
const { randomUUID } = require('node:crypto');

const { BANK_PORT = 8400, DEFECT, PORT = 3000 } = process.env;
const POOL_SIZE = 2;
const TIMEOUT_MS = 500;

const idle = [];
let busy = 0;

// Waits for the socket's next event of this kind. Fails if the socket closes or the time is over.
function next(socket, event, timeoutMs) {
  return new Promise((resolve, reject) => {
    const finish = (error) => {
      clearTimeout(timer);
      socket.off(event, onEvent).off('close', onClose);
      if (error) reject(error);
      else resolve();
    };
    const onEvent = () => finish();
    const onClose = () => finish(new Error('the connection has ended'));
    const timer = timeoutMs && setTimeout(finish, timeoutMs, new Error('the bank is too slow'));
    socket.on(event, onEvent).on('close', onClose);
  });
}

function open() {
  const socket = net.connect(BANK_PORT, '127.0.0.1').setEncoding('utf8');
  socket.received = '';
  if (DEFECT !== 'crash') socket.on('error', (error) => console.error(error.message));
  return socket.on('data', (data) => { socket.received += data; });
}

async function readLine(socket) {
  while (!socket.received.includes('\n')) await next(socket, 'data', TIMEOUT_MS);
  const [line] = socket.received.split('\n');
  socket.received = socket.received.slice(line.length + 1);
  return line;
}

async function askOnce(request) {
  if (busy === POOL_SIZE) throw new Error('the pool is exhausted');
  let socket = idle.pop();
  if (!socket?.writable) socket = open();
  busy++;
  try {
    if (socket.connecting) await next(socket, 'connect', DEFECT === 'connect' ? 0 : TIMEOUT_MS);
    socket.write(`${request}\n`);
    const reply = await readLine(socket);
    idle.push(socket);
    busy--;
    return reply;
  } catch (error) {
    if (DEFECT === 'late' && !socket.connecting) idle.push(socket);
    else socket.destroy();
    if (DEFECT !== 'leak') busy--;
    throw error;
  }
}

const ask = (request) => askOnce(request).catch(() => askOnce(request));

http.createServer(async (_, response) => {
  const key = DEFECT === 'retry' ? '' : randomUUID();
  try {
    response.end(`${await ask('price')}: ${await ask(`charge ${key}`)}\n`);
  } catch (error) {
    console.error(error.message);
    response.writeHead(503).end(`${error.message}\n`);
  }
}).listen(PORT, '127.0.0.1');
