// Tests the web UI of a real severd.
import assert from 'node:assert/strict';
import {type ChildProcessWithoutNullStreams, execFileSync, spawn} from 'node:child_process';
import {createSocket} from 'node:dgram';
import {once} from 'node:events';
import {readFileSync} from 'node:fs';
import {type AddressInfo, createServer} from 'node:net';
import {join} from 'node:path';
import {across, cable, card, choose, download, drag, outward, press, sees, seesCuts, server}
  from 'tests/browser/hands';
import {expectFits, directory, open, program, source, test} from 'tests/browser/rig';

const NODES = ['n1', 'n2', 'n3'];
const TOKEN = 'a-token-for-this-test-alone';

interface Severd {
  url: string;
  ask: <T>(method: string, path: string, body?: object) => Promise<T>;
  stop: () => void;
}

/** Calls `body` with the first URL that the child prints, and then stops the child. */
async function withChild(
  child: ChildProcessWithoutNullStreams,
  body: (url: string) => Promise<void>,
): Promise<void> {
  const ended = once(child, 'exit');
  let output = '';
  const url = await new Promise<string>((resolve, reject) => {
    child.on('exit', () => reject(new Error(output)));
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text) => {
        const found = /(http:[^\s,]+)[\s,]/.exec(output += text);
        if (found) resolve(found[1]);
      });
    }
  });
  try {
    await body(url);
  } finally {
    child.kill();
    await ended;
  }
}

async function freePort(): Promise<number> {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const {port} = listener.address() as AddressInfo;
  await once(listener.close(), 'close');
  return port;
}

function asker(url: string, token?: string): Severd['ask'] {
  return async <T>(method: string, path: string, content?: object) => {
    const response = await fetch(`${url}/v1/${path}`, {method, body: JSON.stringify(content),
      headers: token ? {Authorization: `Bearer ${token}`} : {}});
    const text = await response.text();
    assert.ok(response.ok, text);
    return JSON.parse(text) as T;
  };
}

function testSeverd(name: string, token: string | undefined, body: (s: Severd) => Promise<void>) {
  test(name, () => {
    const child = spawn(program('severd'), ['--listen', '127.0.0.1:0', '--die-with-parent'],
      {env: {...process.env, SEVER_TOKEN: token}});
    return withChild(child, (url) => body({url, ask: asker(url, token), stop: () => child.kill()}));
  });
}

async function cutLinks({ask}: Severd): Promise<string[]> {
  const {links} = await ask<{links: {link: string; open: boolean}[]}>('GET', 'links');
  return links.filter((state) => !state.open).map((state) => state.link).sort();
}

testSeverd('a cut by mouse stops real datagrams until it is healed', undefined, async (severd) => {
  const socket = createSocket('udp4').bind(0, '127.0.0.1').unref();
  await once(socket, 'listening');
  for (const name of NODES) await severd.ask('POST', 'nodes', {name});
  const {listening} = await severd.ask<{listening: string}>('POST', 'routes', {
    name: 'way', protocol: 'udp', listen: '127.0.0.1:0', from: 'n1', to: 'n2',
    upstream: `127.0.0.1:${socket.address().port}`});
  const send = (text: string) => socket.send(text, Number(listening.split(':')[1]), '127.0.0.1');
  const first = once(socket, 'message');

  const page = await open(severd.url, {reducedMotion: true});
  await drag(page, await across(page, 'n1'));
  await sees(page, card('n1'), 'Cut off from n2 and n3');
  assert.deepEqual(await cutLinks(severd), ['n1->n2', 'n1->n3', 'n2->n1', 'n3->n1']);
  send('during the cut');
  await sees(page, '#links tr', /n1 → n2.*1 by cut/);

  await choose(page, cable('n1', 'n2'), 'Heal');
  await seesCuts(page, 1);
  assert.deepEqual(await cutLinks(severd), ['n1->n3', 'n3->n1']);
  const traffic = setInterval(send, 50, 'after it');
  await sees(page, card('n2'), /receives [1-9]/).finally(() => clearInterval(traffic));
  assert.equal(String((await first)[0]), 'after it');
  await press(page, 'Heal all partitions');
  await seesCuts(page, 0);

  for (const delay of ['20 ms', '100 ms']) {
    await choose(page, cable('n1', 'n2'), delay);
    await sees(page, cable('n1', 'n2'), new RegExp(`^latency ${delay}$`));
  }
  await choose(page, cable('n1', 'n2'), 'Remove faults');
  await sees(page, '#rules', 'No partition');
  await choose(page, cable('n2', 'n3'), '30%');
  await sees(page, cable('n2', 'n3'), 'loss 30% (no effect)');
  await choose(page, server('n3'), '2 s behind');
  await sees(page, card('n3'), 'clock 2 s behind');
  await severd.ask('PUT', 'clocks/n2', {strobe_ns: 2e8, every_ns: 1e7});
  await sees(page, '#rules', 'clock of n2 strobes by ±200 ms');
  for (let i = 4; i <= 18; i++) await severd.ask('POST', 'nodes', {name: `n${i}`});
  await sees(page, '#hint', '2 more nodes');
  await sees(page, cable('n2', 'n3'), 'loss 30%');
  severd.stop();
  await sees(page, '#status', 'does not respond');
});

testSeverd('URLs omit the token, and names are escaped', TOKEN, async (severd) => {
  for (const name of NODES) await severd.ask('POST', 'nodes', {name});
  const page = await open(severd.url, {phone: true});
  const addresses: string[] = [];
  page.on('request', (request) => addresses.push(request.url()));
  await page.fill('#login input', 'wrong');
  await press(page, 'Connect');
  await sees(page, '#notice', 'did not accept');
  await page.fill('#login input', TOKEN);
  await Promise.all([page.waitForResponse(/events/), press(page, 'Connect')]);

  const name = '<b>a/b?c#d</b>';
  await severd.ask('POST', 'partitions', {name, isolate: 'n2'});
  await sees(page, '#changes', name);
  await sees(page, '#rules', name);
  await expectFits(page);
  await press(page, 'Remove');
  await seesCuts(page, 0);
  await page.reload();
  await sees(page, '#status', '3 nodes');
  assert.ok(addresses.length > 0 && ![page.url(), ...addresses].join().includes(TOKEN));
  assert.deepEqual(await page.context().storageState(), {cookies: [], origins: []});

  await page.evaluate(() => sessionStorage.clear());
  await page.goto('about:blank');
  await page.goto(`${severd.url}/#token=${TOKEN}`);
  await sees(page, '#status', '3 nodes');
  assert.equal(new URL(page.url()).hash, '');
});

test('in a wrapped cluster, a capture has the packet that a dragged-out node lost', async () => {
  const out = join(directory, 'wrap');
  const wrap = spawn(program('sever'),
    ['wrap', '--page', String(await freePort()), '--out', out, '--', 'sleep', '600']);
  await withChild(wrap, async (url) => {
    assert.equal((await fetch(new URL('v1/nodes', url))).status, 401);
    const page = await open(url, {reducedMotion: true});
    await sees(page, '#status', 'ruleset');
    assert.equal(new URL(page.url()).hash, '');
    await page.reload();
    await sees(page, '#status', 'ruleset');
    await drag(page, await outward(page, 'n1', 1.6));
    await seesCuts(page, 2);
    assert.equal(await page.locator('.server').count(), 3);
    await page.check('#clients input');
    await sees(page, card('client-1'), 'None of its links is cut');
    await choose(page, server('n1'), 'Capture');
    await sees(page, '#captures', /n1: \d+ B/);
    execFileSync(program('severctl'),
      ['lab', 'exec', 'n1', '--', 'bash', '-c', 'printf %1000s hello >/dev/udp/10.77.0.2/9'],
      {env: {...process.env, SEVER_URL: `unix:${out}/severd.sock`}});
    await sees(page, '#captures', 'kB');
    const input = readFileSync(await download(page, 'Stop and save'));
    assert.ok(input.includes('n1->n2 dropped'));
    assert.match(String(execFileSync('tcpdump', ['-nr', '-'], {input, stdio: 'pipe'})),
      /10.77.0.2.9: UDP, length 1000/);
  });
});

test('the page marks the leader, and both leaders of a split brain', async () => {
  const wrap = spawn(program('sever'), ['wrap', join(source, 'examples/split-brain/three.yaml'),
    '--page', String(await freePort()), '--out', join(directory, 'leader'), '--',
    '--bug', 'no-check-quorum', '--election-timeout', '1s']); // The first leader must stay.
  await withChild(wrap, async (url) => {
    const page = await open(url, {reducedMotion: true});
    const leaders = page.locator('.server.leader');
    const first = await leaders.first().getAttribute('data-name') ?? '';
    await sees(page, card(first), 'leader');
    const {origin, hash} = new URL(url);
    await asker(origin, hash.replace('#token=', ''))('POST', 'partitions', {isolate: first});
    await leaders.nth(1).waitFor();
  });
});
