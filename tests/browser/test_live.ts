// Tests the web UI of a real severd.
import assert from 'node:assert/strict';
import {execFileSync, spawn, spawnSync} from 'node:child_process';
import {createSocket} from 'node:dgram';
import {once} from 'node:events';
import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {roleOf} from 'proxy/api/web/card';
import {Requests} from 'proxy/api/web/requests';
import type {RunNode} from 'proxy/api/web/run';
import type {Snapshot} from 'proxy/api/web/snapshot';
import {across, cable, card, choose, download, drag, outward, press, sees, seesCuts, server}
  from 'tests/browser/hands';
import {freePort, withChild, withShutdown} from 'tests/browser/live';
import {expectFits, directory, open, program, source, test} from 'tests/browser/rig';

const NODES = ['n1', 'n2', 'n3'];
const TOKEN = 'a-token-for-this-test-alone';

interface Severd {
  url: string;
  ask: <T>(method: string, path: string, body?: object) => Promise<T>;
  stop: () => void;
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

test('a minority that is cut off by mouse exits, can be restarted, and gets a verdict', () =>
  withShutdown(async (page, wrap) => {
    for (const name of ['n4', 'n5']) {
      await sees(page, card(name), /cut off from the majority.*exit status 3.*no majority for/);
      await sees(page, `${card(name)} .reply`, 'Requests are refused');
    }
    await sees(page, `${card('n1')} .reply`, 'Serves');
    await sees(page, '.lanes .refused');
    await sees(page, '.side.minority', '2 of 5: minority, shut down');
    await sees(page, '#log', /n[45] exits: no majority/);
    await sees(page, '#rules', 'cut n1, n2, n3 ↔ n4, n5');
    await expectFits(page);
    const stage = await page.locator('main .stage').boundingBox();
    assert.ok(stage && stage.y + stage.height <= 768, 'the cluster does not fit on a laptop');

    await press(page, 'Heal all partitions');
    await seesCuts(page, 0);
    await choose(page, server('n4'), 'Restart');
    await page.click('[aria-label="Restart n5"]');
    for (const name of ['n4', 'n5']) await sees(page, card(name), 'Serves');
    wrap.kill('SIGINT');
    await once(wrap, 'exit');
    await sees(page, '#verdicts', /Passed: “no acknowledged write lost”.*Requests: \d+ served/);
    await sees(page, '#pill', /^[✓✕?] /); // A busy machine can fail the other expectations.
  }));

test('the page plays steps, shows a log as text, and says that a wrap has ended', async () => {
  const line = '<img src=x onerror=alert(1)>';
  const hasDisks = spawnSync('test', ['-w', '/dev/fuse']).status === 0;
  const diskSteps = hasDisks ? [['Full', 'disk: full'], ['Power off', 'Has no power']] : [];
  if (!hasDisks) console.log('[ OMITTED  ] this needs permission to open /dev/fuse');
  const wrap = spawn(program('sever'), ['wrap', '--page', String(await freePort()),
    ...hasDisks ? ['--disks'] : [],
    '--out', join(directory, 'steps'), '--', 'sh', '-c', `echo '{name} ${line}'; exec sleep 600`]);
  await withChild(wrap, async (url) => {
    const page = await open(url, {reducedMotion: true, laptop: true});
    await sees(page, '#log', `n1 ${line}`);
    await choose(page, server('n2'), 'Show log');
    await sees(page, '#log', `n2 ${line}`);
    for (const [verb, words] of [['Pause', 'paused'], ['Resume', 'None of its links'],
      ['Kill', 'Was killed'], ['Restart', 'None of its links'], ['10% CPU', 'CPU: 10%'],
      ['Stop', 'Was stopped'], ['New address', 'None of its links'], ...diskSteps]) {
      await choose(page, server('n2'), verb);
      await sees(page, card('n2'), words);
    }
    await choose(page, server('n3'), 'Stop');
    await sees(page, '#rules', 'n3 was stopped');
    assert.equal(await page.innerText('#notice'), '');
    wrap.kill();
    await sees(page, '#pill', 'The run has ended');
    await page.selectOption('#logs select', 'n1');
    await sees(page, '#log', `n1 ${line}`);
    assert.equal(await page.locator('button:visible').count(), 0);
  });
});

for (const network of ['routes', 'lab']) {
  test(`the page shows a run, but cannot change it (${network})`, async () => {
    const [file, out] = [join(directory, 'run.yaml'), join(directory, network)];
    const example = readFileSync(join(source, 'examples/split-brain/shutdown.yaml'), 'utf8');
    const timeline = [{isolate: 'n5'}, {kill: 'n5'}, {pause: 'n4'}]
      .map((step) => ({at: '100ms', ...step}));
    writeFileSync(file, example.replace(/^timeline:[^]*/m,
      `timeline: ${JSON.stringify(timeline)}\nexpect: [no acknowledged write lost]\n`));
    const port = String(await freePort());
    const run = spawn(program('sever'), ['run', file, '--page', port, '--network', network,
      '--duration', '5m', '--out', out, '--', '--on-minority', 'refuse']);
    let token = '';
    await withChild(run, async (url) => {
      const page = await open(url, {reducedMotion: true});
      await sees(page, '#hint', 'read-only');
      await sees(page, card('n5'), 'Was killed');
      await sees(page, card('n4'), 'paused');
      await sees(page, '.server.leader');
      assert.equal(await page.locator('button:visible').count(), 0);
      token = new URL(url).hash.replace('#token=', '');
      for (const [method, path] of [['POST', 'v1/partitions'], ['DELETE', 'v1/partitions'],
        ['PUT', 'v1/clocks/n1'], ['POST', 'reset']]) {
        const response = await fetch(new URL(path, url),
          {method, body: '{"isolate": "n1"}', headers: {Authorization: `Bearer ${token}`}});
        assert.equal(response.status, 403);
        assert.match(await response.text(), /read-only/);
      }
      await page.reload();
      await seesCuts(page, 4);
      await sees(page, '#log', 'n1 is ready');
    });
    assert.equal(spawnSync('grep', ['-rqFe', token, out]).status, 1);
  });
}

test('a node that serves only reads keeps its role, unless it is in the minority', () => {
  const badge = (served: number, minority: boolean) => {
    const requests = new Requests();
    const nodeAt = (second: number) => ({name: 'n1', state: 'running', role: 'replica', minority,
      requests: {served: served * second, refused: 2 * second, unanswered: 0}}) as RunNode;
    for (const second of [1, 2, 3]) requests.add(1000 * second, [nodeAt(second)], false);
    const snapshot = {run: {nodes: [nodeAt(3)]}, processes: new Map(),
      nodes: [{name: 'n1', addresses: ['127.0.0.1']}]} as Snapshot;
    return roleOf(snapshot.nodes[0], snapshot, [], requests.replyOf(nodeAt(3))).badge;
  };
  assert.equal(badge(1, false), 'replica');
  assert.equal(badge(1, true), 'refuses');
  assert.equal(badge(0, false), 'refuses');
});

test('a search has no live page', () => {
  const {status, stderr} = spawnSync(program('sever'),
    ['run', 'any.yaml', '--page', '8080', '--search', '2']);
  assert.equal(status, 2);
  assert.match(String(stderr), /--page: the page shows a single run/);
});

test('the page offers only the faults that localhost allows, and shows an overload', async () => {
  const procfile = join(directory, 'Procfile');
  writeFileSync(procfile, `web: python3 -m http.server -b 127.0.0.1 ${await freePort()}\n`);
  const wrap = spawn(program('sever'), ['wrap', '--page', String(await freePort()),
    '--out', join(directory, 'localhost'), procfile]);
  await withChild(wrap, async (url) => {
    const page = await open(url, {reducedMotion: true, laptop: true});
    await page.click(server('web'));
    await sees(page, '.menu', 'Kill for 3 s');
    await sees(page, '.menu', 'Clock skew');
    assert.doesNotMatch(await page.innerText('.menu'), /New address/);
    wrap.kill('SIGSTOP');
    await page.waitForTimeout(1500); // This is the stall itself.
    wrap.kill('SIGCONT');
    await page.waitForSelector('#overload', {state: 'visible'});
  });
});
