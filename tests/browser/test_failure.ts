// Tests the first screen of a report: the failure, the nodes' lanes and the merged log.
// Also tests the pages of a search and a suite, which lead there.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {cpSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {directory, open, type Page, program, source, test} from 'tests/browser/rig';

const MARKUP = '<img src=x onerror=missing()>';
const SPLIT = join(source, 'examples/split-brain/three.yaml'), BUG = ['--', '--bug', 'half-quorum'];

function sever(status: number, ...words: string[]): void {
  const run = spawnSync(program('sever'), words, {cwd: directory, encoding: 'utf8'});
  assert.equal(run.status, status, run.stdout + run.stderr);
}

function write(file: string, keys: object): void {
  writeFileSync(join(directory, file), JSON.stringify({
    name: MARKUP, duration: '8s', expect: ['no node crashes'],
    cluster: {
      nodes: 3, ports: {client: 6379, peer: 16379}, peers: '{name}={address}:{port.peer}',
      command: 'raftkv --id {name} --bind {address} --peers {peers} --data {dir}'.split(' '),
    },
    workload: {kind: 'register', clients: 3, rate: 30}, ...keys,
  }));
}

function show(file: string): Promise<Page> {
  return open(join(directory, file), {laptop: true});
}

async function expectInView(page: Page, selector: string): Promise<void> {
  const box = await page.locator(selector).last().boundingBox();
  assert.ok(box && box.y >= 0 && box.y + box.height <= 768, `${selector} is out of view`);
}

/** Copies the failed run, lets `change` edit the copy's journal, and rebuilds the report. */
function rebuild(name: string, change: (journal: Record<string, object>) => void): Promise<Page> {
  const file = join(directory, name, 'journal.json');
  cpSync(join(directory, 'split'), join(directory, name), {recursive: true});
  const journal = JSON.parse(readFileSync(file, 'utf8')) as Record<string, object>;
  change(journal);
  writeFileSync(file, JSON.stringify(journal));
  sever(0, 'report', name);
  return show(`${name}/report.html`);
}

sever(1, 'sim', SPLIT, '--seed', '1', '--out', 'split', ...BUG);

test('the fault, the counterexample and the log are on the first screen', async () => {
  const page = await show('split/report.html');
  for (const selector of ['.verdict', '.fault', '.lane .bad', '.operation', '.entry.evidence'])
    await expectInView(page, selector);
  assert.match(await page.locator('output').innerText(), /partitioned; n. and n. lead.*Active: /);
  assert.match(await page.locator('.blame').innerText(), /^Suspected fault: isolate n.* 3\.00 s/);
  assert.equal(await page.locator('.evidence + .selected').count(), 1);
  assert.match((await page.locator('.expectations td:first-child').allInnerTexts()).join(''),
    /^(✗\sfailed)+[^✗]*$/);
  await page.locator('.log').last().scrollIntoViewIfNeeded();
  await expectInView(page, '.selected');
});

test('the faults near the failure stay in view with their effects', async () => {
  const pauses = [0.1e9, 0.5e9, 98e9, 99e9].map((acted_ns) =>
    ({became: 'pause n1', is_fault: true, proof: 'proved', began_ns: 3.01e9, acted_ns}));
  const page = await rebuild('inside', (journal) => (journal.timeline as object[]).push(...pauses));
  await page.getByRole('slider').press('End');
  await page.getByRole('searchbox').fill('absent');
  assert.match(await page.locator('.suspects span').innerText(), /^isolate n.*dropped/);
  await expectInView(page, '.suspects');
  await page.locator('.suspects button').click();
  assert.match(await page.locator('output').innerText(), /^3\.00 s/);
});

test('every fault has a bar in the lane of its node', async () => {
  write('crowded.yaml', {
    timeline: [
      ...Array.from({length: 10}, (_, i) => ({at: `${1000 + 50 * i}ms`, pause: 'n1', for: '20ms'})),
      {at: '2s', split: 'n1,n3 / n2'}, {at: '3s', kill: 'n3', for: '1s'}, {at: '5s', heal: 'all'}],
  });
  sever(0, 'sim', 'crowded.yaml', '--out', 'crowded');
  const page = await show('crowded/report.html');
  const bars = (node: string) => page.locator(`[data-node=${node}] .fault title`).allTextContents();
  assert.equal((await bars('n1')).length, 10);
  assert.match(String(await bars('n2')), /^split n1,n3 \/ n2[^,]*, 2\.0\d+ to 5\.0\d+ s$/);
  assert.match(String(await bars('n3')), /^kill n3[^,]*, 3\.0\d+ to 4\.0\d+ s$/);
  assert.equal(await page.locator('.fault rect').evaluateAll(
    (boxes) => new Set(boxes.map((box) => box.getAttribute('fill'))).size), 3);
  assert.equal(await page.locator('.failure').count(), 0);
});

test('a node that has shut itself down has a bar until its restart', async () => {
  sever(0, 'sim', join(source, 'examples/split-brain/shutdown.yaml'), '--out', 'shutdown');
  const page = await show('shutdown/report.html');
  assert.deepEqual(await page.locator('.exit text:visible').allTextContents(),
    ['exited (3)', 'exited (3)']);
});

test('a bar keeps its label when its beginning is zoomed out of view', async () => {
  const page = await show('split/report.html');
  const label = page.locator('.fault text');
  await page.getByRole('slider').fill('7');
  for (let i = 0; i < 3; i++) await page.getByText('Zoom in').click();
  const picture = await page.locator('.timeline > svg').boundingBox();
  for (const text of [label, page.locator('.role text:visible').first()]) {
    const box = await text.boundingBox();
    assert.ok(box && picture && Math.abs(box.x - picture.x - 0.08 * picture.width) < 10);
  }
  await page.getByText('Whole run').click();
  await page.getByRole('slider').press('End');
  for (let i = 0; i < 2; i++) await page.getByText('Zoom in').click();
  assert.equal(await label.isVisible(), false);
});

test('a time without faults names the next one', async () => {
  const page = await show('split/report.html');
  await page.getByRole('slider').fill('2');
  assert.match(await page.locator('output').innerText(), /Next, 1\.00 s later: isolate n/);
});

test('the log includes other processes, can be filtered, and selects a time', async () => {
  const page = await rebuild('also', (journal) => {
    const log = `${'waiting\n'.repeat(300)}panic: ${MARKUP}\n`;
    Object.assign(journal.experiment, {also: ['n2/monitor']});
    writeFileSync(join(directory, 'also/n2/monitor.log'), log);
    writeFileSync(join(directory, 'also/logs.json'),
      JSON.stringify({'n2/monitor': [[0, 0], [9e9, log.length]]}));
  });
  const rows = page.locator('.rows .entry');
  assert.equal(await page.locator('.nearest span').innerText(), `panic: ${MARKUP}`);
  await page.getByLabel('Source').selectOption('n2/monitor');
  assert.equal(await rows.count(), 100);
  await page.getByText('Later lines').click();
  assert.equal(await rows.count(), 200);
  await page.getByRole('searchbox').fill('PANIC');
  await rows.getByRole('button').click();
  assert.match(await page.locator('output').innerText(), /^9\.00 s/);
  await page.getByRole('searchbox').fill('(absent');
  assert.equal(await page.locator('.rows').innerText(), 'No line matches.');
});

test('the journal of an earlier release still shows its steps and its minority', async () => {
  const page = await rebuild('older', (journal) => delete journal.faults);
  assert.match(await page.locator('output').innerText(), /Active: isolate n/);
  assert.equal(await page.locator('[data-node=""] .fault').count(), 2);
});

test('what a power loss took is listed, and is merged into the log', async () => {
  const page = await rebuild('power', (journal) => {
    const loss = (node: string, ns: number) => {
      const time_ns = Number(journal.history_origin_ns) + ns;
      const operations = [{time_ns, operation: 'remove', path: MARKUP, fate: 'lost'}];
      return `${JSON.stringify({node, time_ns, summary: node, operations})}\n`;
    };
    writeFileSync(join(directory, 'power/power-losses.jsonl'),
      ['n1', 'n2', 'n3'].map((node) => loss(node, 1e9)).join('') + loss('n1', 99e9));
  });
  assert.equal(await page.locator('.loss').count(), 4);
  assert.match(await page.locator('.loss[open] .taken').innerText(), /^1\.0000 s\s+lost\s+remove/);
  await page.getByLabel('Source').selectOption('n2 disk');
  assert.equal(await page.locator('.rows .event span').innerText(), `lost: remove ${MARKUP}`);
});

test('a search shows its causes and its shrunk experiment', async () => {
  sever(1, 'sim', SPLIT, '--search', '2', '--keep-going', '--jobs', '1', '--out', 'found', ...BUG);
  assert.match(readFileSync(join(directory, 'found/junit.xml'), 'utf8'), /found\/shrunk\.yaml/);
  const page = await show('found/index.html');
  assert.match(await page.locator('.causes').innerText(), /fail in 2 seeds\s+linearizable/);
  const shrunk = await page.locator('.shrunk').innerText();
  assert.match(shrunk, /shrunk\.yaml.*- \{at: /s);
  await page.locator('.causes a').first().click();
  await page.waitForURL(/report\.html$/);
  assert.equal(await page.locator('.shrunk').innerText(), shrunk);
});

test('a search and a suite name what no seed has tested', async () => {
  const optional = 'if tested, minority stops within 2s';
  write('calm.yaml', {
    expect: ['no node crashes', optional], timeline: [{at: '1s', pause: 'n1', for: '1s'}],
  });
  sever(0, 'sim', 'calm.yaml', '--search', '2', '--out', 'calm');
  const search = await show('calm/index.html');
  assert.equal(await search.locator('h1').innerText(), MARKUP);
  assert.deepEqual(await search.locator('.untested b').allInnerTexts(), [optional]);

  sever(1, 'test', 'calm.yaml', SPLIT, '--sim', '--seeds', '2', '--out', 'suite', ...BUG);
  const suite = await show('suite/index.html');
  assert.deepEqual(await suite.locator('strong').allInnerTexts(), ['fail', 'pass']);
  assert.deepEqual(await suite.locator('.untested b').allInnerTexts(), [optional]);
  await suite.locator('.causes a').first().click();
  assert.match(await suite.locator('.verdict').innerText(), /^Fail: /);
});
