#!/usr/bin/env node
// This is driver.py, written in JavaScript.
const net = require('node:net')
const lines = require('node:readline')

const [host, port] = process.argv.slice(2)
const server = net.connect({ host, port }).setEncoding('utf8')
let received = ''; let onResponse // the partial response, and the callback that waits for it

server.on('error', (error) => { console.error(error.message); process.exit(1) }) // sever restarts it
server.on('data', (text) => {
  received += text
  const [head, value, end] = received.split('\r\n')
  if (head[0] === '$' && head !== '$-1' ? end !== undefined : value !== undefined) onResponse(head[0] === '$' ? value || null : head)
})
const call = (...words) => new Promise((resolve) => {
  received = ''; onResponse = resolve
  server.write(`*${words.length}\r\n` + words.map((word) => `$${`${word}`.length}\r\n${word}\r\n`).join(''))
})

async function answer ({ type, key, value, from, to }) {
  if (type === 'init') return { type: 'init_ok' }
  const words = { read: ['GET', `k${key}`], write: ['SET', `k${key}`, value], cas: ['CAS', `k${key}`, from, to] }
  const got = await call(...words[type])
  if (got?.[0] === '-') return { type: 'error', code: got.includes('NOQUORUM') ? 11 : 13, text: got } // 11: it had no effect
  return type === 'read' ? { type: 'read_ok', value: got } : { type: `${type}_ok`, swapped: got !== ':0' }
}

lines.createInterface({ input: process.stdin }).on('line', async (line) => {
  const { src, dest, body } = JSON.parse(line)
  console.log(JSON.stringify({ src: dest, dest: src, body: { ...await answer(body), in_reply_to: body.msg_id } }))
}).on('close', () => process.exit())
