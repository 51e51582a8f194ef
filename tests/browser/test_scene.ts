// The simulator's page, opened from disk. With reduced motion it starts paused, so that a test
// decides what time it is.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {mkdtempSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {LESSONS} from 'chaos/web/simulator/lessons';
import {across, cable, card, choose, drag, outward, press, sees, seesCuts, server, swipe}
  from 'tests/browser/hands';
import {contrast, expectFits, directory, open, type Page, program, test, type View}
  from 'tests/browser/rig';

async function openScene(hash: string, view: View = {}): Promise<Page> {
  const file = pathToFileURL(program('../share/sever/page.html')).href;
  const page = await open(`${file}#${hash}`, {reducedMotion: true, ...view});
  await sees(page, '.server');
  return page;
}

async function follow(page: Page, hash: string): Promise<void> {
  await page.evaluate((text) => new Promise((drawn) => {
    addEventListener('hashchange', () => requestAnimationFrame(drawn), {once: true});
    location.hash = text;
  }), hash);
}

async function goTo(page: Page, seconds: number): Promise<void> {
  await page.fill('#time', String(seconds * 1000));
  await sees(page, '#now', new RegExp(`^${seconds.toFixed(3)} s`));
}

async function leader(page: Page): Promise<string> {
  return await page.locator('.server.leader').getAttribute('data-name') ?? '';
}

/** Runs what the page prints for each store, and returns the exit statuses. */
async function expectSameInTerminal(page: Page): Promise<(number | null)[]> {
  if (await page.isHidden('pre')) await page.click('#terminal summary');
  const statuses = [];
  for (const [i, commands] of (await page.locator('pre', {hasText: 'sever sim'}).all()).entries()) {
    const cwd = mkdtempSync(join(directory, 'run-'));
    const script = `sever() { shift; "$0" sim --out out "$@"; }\n${await commands.innerText()}`;
    statuses.push(spawnSync('sh', ['-c', script, program('sever')], {cwd}).status);
    const [file] = await Promise.all(
      [page.waitForEvent('download'), page.getByText('Save this page’s history').nth(i).click()]);
    const history = readFileSync(await file.path());
    assert.ok(history.length > 1000);
    assert.ok(history.equals(readFileSync(join(cwd, 'out/history.jsonl'))), page.url());
  }
  assert.equal(statuses.length, await page.locator('.stage').count());
  return statuses;
}

test('a leader that is cut off by mouse steps down, and the majority goes on', async () => {
  const page = await openScene('at=2000');
  const old = await leader(page);
  await drag(page, await across(page, old));
  await seesCuts(page, 2);
  await sees(page, card(old), 'Still leads, but reaches only 1 of 3');
  await goTo(page, 5);
  await sees(page, card(old), /Is isolated. A quorum is 2 of 3.*was refused/);
  await sees(page, '#event-log', `${old} steps down`);
  await sees(page, card(await leader(page)), /term 2.*Leads n\d.*(read|wrote) \d/);
  await sees(page, '.pill.pass');

  await drag(page, await outward(page, old, 0.5));
  await goTo(page, 9);
  await sees(page, card(old), 'Follows');
  await goTo(page, 1);
  assert.equal(await leader(page), old);
  await choose(page, cable('n1', 'n2'), '20 ms'); // in the past: the cut never comes
  await goTo(page, 4);
  await seesCuts(page, 0);
});

test('a defect is caught, and a link and a terminal repeat the run', async () => {
  const page = await openScene('seed=5');
  await page.check('[value=half-quorum]');
  await press(page, 'Yes, they stay consistent');
  await goTo(page, 2);
  await sees(page, '.pill.pass');
  await drag(page, await outward(page, await leader(page), 1.6));
  await goTo(page, 8);
  await sees(page, '.pill.fail', 'Responses contradict');
  await sees(page, '.evidence', /wrote \d+.*read \d+/);
  await sees(page, '.result', /contradict each other. You guessed: Yes/);
  assert.equal(await page.locator('.server.leader').count(), 2);

  await page.waitForURL(/at=8000/);
  const again = await open(page.url());
  await sees(again, '.evidence');
  assert.equal(await again.innerText('aside'), await page.innerText('aside'));
  assert.deepEqual(await expectSameInTerminal(again), [1]);
});

test('a defect that is planted in a running scene waits for the guess', async () => {
  const page = await openScene('steps=500:cut:n2:n1.n3', {reducedMotion: false});
  await sees(page, '#run', 'Pause');
  await page.check('[value=half-quorum]');
  await sees(page, '#now', /^0.000 s/);
  await sees(page, '#run', 'Run');
  await press(page, 'No, they contradict each other');
  await sees(page, '.result', 'You were right');
  await sees(page, '#verdicts', 'Failed: “the cluster behaves like a single server');
});

test('without faults, all current responses agree', async () => {
  const page = await openScene('');
  let earlier = 0;
  for (let at = 2; at < 6; at += 0.25) {
    await goTo(page, at);
    const text = (await page.locator('.reply').allInnerTexts()).join();
    const numbers = [...text.matchAll(/Client (?:read|wrote) (\d+)/g)].map(([, number]) => number);
    assert.equal(new Set(numbers).size, 1, text);
    earlier += Number(text.includes('Earlier'));
  }
  assert.ok(earlier > 0);
});

test('refusals show their cause, and dead servers do not count as a majority', async () => {
  const page = await openScene('at=5000&steps=1000:cut:n2:n3');
  await sees(page, card('n3'), /refuses.*Can’t hear n2, which still leads/);
  await follow(page,
    'at=5000&steps=1000:delay:n1:n2:500,1000:delay:n2:n3:500,1000:delay:n1:n3:500');
  await sees(page, card('n1'), 'Hears nobody in time');
  await follow(page, 'nodes=5&at=5000&steps=1000:kill:n1,1000:pause:n2,1000:cut:n1.n2.n3:n4.n5');
  assert.deepEqual((await page.locator('.side.minority').allTextContents()).sort(),
    ['1 of 5 running: minority', '2 of 5: minority']);
});

test('no card covers the label of a side', async () => {
  const page = await openScene('', {laptop: true});
  const names = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
  for (const name of ['n2', 'n5']) { // These two are nearest to the cards.
    const rest = names.filter((other) => other !== name).join('.');
    await follow(page, `nodes=6&at=2000&steps=1000:kill:${name},1000:cut:${name}:${rest}`);
    await sees(page, `${server(name)}.down`);
    await page.waitForFunction(() => {
      const [label, ring] = ['.side.minority text', '.ring']
        .map((selector) => document.querySelector(selector)?.getBoundingClientRect());
      return label && ring && label.left >= ring.left && label.right <= ring.right;
    });
  }
});

test('a lack of availability is stated briefly', async () => {
  const page = await openScene('lesson=wish&at=12000');
  await sees(page, 'p.quiet', /^\d+% answered \(\d+% required\)$/);
});

test('each entry of the menus takes effect, as in a terminal', async () => {
  const page = await openScene('');
  const entries = [
    [cable('n1', 'n2'), '100 ms', '100ms latency'], [cable('n2', 'n3'), '30%', '30% loss'],
    [cable('n1', 'n2'), 'Remove faults', 'removed from n1–n2'],
    [server('n1'), '2 s behind', '2 s behind'], [server('n3'), 'Isolate', 'n3 can’t reach'],
    [cable('n1', 'n3'), 'Heal', 'Links cut: n2–n3.'],
    [cable('n1', 'n2'), 'n2 → n1', 'n2 can’t reach'], [server('n2'), 'Pause', 'n2 is paused'],
    [server('n1'), 'Kill', 'n1 is down'],
  ];
  for (const [i, [thing, label, message]] of entries.entries()) {
    await goTo(page, i + 1);
    await choose(page, thing, label);
    await sees(page, '#event-log li:first-child', message);
  }
  await goTo(page, 11);
  await press(page, 'Repair all');
  await sees(page, '#event-log', /are healed.*n1 restarts. n2 resumes.*correct again/);
  await expectSameInTerminal(page);
});

test('the keyboard can cut links, step and run', async () => {
  const page = await openScene('at=1000', {reducedMotion: false});
  await page.focus('#guide button');
  for (const key of ['Tab', 'Enter', 'Enter']) await page.keyboard.press(key);
  await seesCuts(page, 2);
  await sees(page, `${server('n1')}:focus`);
  await page.keyboard.press('ArrowLeft');
  await seesCuts(page, 0);
  await page.keyboard.press('ArrowRight');
  await seesCuts(page, 2);
  await page.selectOption('#stride', 'message');
  await page.selectOption('#speed', '16');
  await page.press('#time', 'ArrowRight');
  await sees(page, '.dot text');
  await goTo(page, 19);
  await page.press('#time', 'Space');
  await page.waitForURL(/seconds=/); // free play outlasts its first run
});

test('a swipe partitions both stores on a phone in dark mode', async () => {
  const page = await openScene('store=both&at=1000', {phone: true, dark: true});
  await swipe(page, await across(page, 'n1'));
  await seesCuts(page, 4);
  await goTo(page, 9);
  await sees(page, '.stage:has(.pill.pass)', /^raftkv.*was refused/);
  await sees(page, '.stage:has(.pill.fail)', /^apkv.*Keeps serving/);
  assert.equal(await page.locator('.dot').count(), 0);
  assert.ok(await contrast(page, '.quiet', 'color') >= 4.5);
  assert.ok(await contrast(page, '.wire.broken', 'stroke') >= 3);
  await expectFits(page);

  await follow(page, 'nodes=9&at=4000&steps=' +
    '1000:cut:n1.n2.n3:n4.n5.n6.n7.n8.n9,1000:cut:n4.n5.n6:n7.n8.n9');
  // Between two campaigns, a node may have heard only one of its two neighbours recently.
  const refusal = /Hears only (1 other|2 others)\. A quorum is 5/;
  assert.equal(await page.locator('.card', {hasText: refusal}).count(), 9);
  await expectFits(page);
});

test('lesson outcomes match their explanations and depend on the run', async () => {
  const page = await openScene('');
  await press(page, 'Start the lessons ›');
  await press(page, 'Only the larger side');
  await goTo(page, 12);
  await press(page, '‹ Back to the partition'); // the answer stays
  await seesCuts(page, 2);
  await sees(page, '.result', 'You were right');
  for (const {name, seconds = 12, reasons} of LESSONS.slice(2)) {
    await follow(page, `lesson=${name}&at=${seconds * 1000}`);
    const guide = await page.textContent('#guide') ?? '';
    assert.ok(guide.includes(Object.values(reasons).at(-1) ?? '?'), guide);
  }
  await follow(page, 'lesson=quorum&bugs=half-quorum&at=12000');
  await sees(page, '.result', 'Both sides.');
  await follow(page, 'lesson=quorum&steps=0:clock:n1:5&at=12000');
  await sees(page, '.result', 'did not test that');
});

test('the page shows the minority exiting and restarting', async () => {
  const page = await openScene('lesson=shutdown&at=2100');
  await sees(page, '#verdicts', 'Not tested yet: “the minority shuts itself down');
  await goTo(page, 4);
  for (const name of ['n4', 'n5']) await sees(page, card(name), /exited.*shut itself down/);
  await sees(page, '#event-log', 'n4 has no quorum and shuts itself down');
  await sees(page, '#verdicts', 'Holds so far');
  await goTo(page, 11);
  for (const name of ['n4', 'n5']) await sees(page, card(name), 'Follows');
  await sees(page, '.pill.pass', 'All expectations passed');
  await follow(page, 'lesson=shutdown&steps=2100:kill:n4&at=4000');
  await sees(page, card('n4'), 'Its disk keeps its data');
});

test('a snapshot is seen on its way to a follower that lags', async () => {
  const page = await openScene('lesson=snapshot&at=6900');
  await sees(page, card('n2'), /snapshot: up to entry \d+/);
  await page.selectOption('#stride', 'message');
  for (let at = 7; at < 9 && !(await page.innerText(card('n3'))).includes('receives'); at += 0.1)
    await goTo(page, Number(at.toFixed(1)));
  for (let i = 0; i < 100 && await page.locator('.dot.snapshot').count() === 0; i++) {
    await page.press('#time', 'ArrowRight');
    await page.evaluate(() => new Promise(requestAnimationFrame));
  }
  await sees(page, '.dot.snapshot', 'n2: snapshot chunk');
  await sees(page, card('n2'), 'Sends its snapshot to n3');
  await sees(page, card('n3'), 'receives n2’s snapshot');
  await goTo(page, 10);
  await sees(page, '#event-log', 'n3 installs the leader’s snapshot');
  assert.equal((await page.innerText('#event-log')).match(/installs/g)?.length, 1);
  await sees(page, `${card('n3')} .log .snapshot`);
});

test('spares, learners and removed servers are labelled and have no vote', async () => {
  const page = await openScene('lesson=replace&at=2000');
  await sees(page, card('n6'), /not a member.*Waits to be added/);
  assert.deepEqual((await page.locator('.side').allTextContents()).sort(),
    ['1 of 4: minority', '3 of 4: majority']);
  await goTo(page, 5.5);
  await sees(page, card('n5'), /learner.*no vote yet/);
  await sees(page, card('n1'), 'Was removed');
  await sees(page, '#event-log', /n5 joins as a learner.*n1 is removed/);
});

test('each example that can be simulated is a lesson, and plays as in a terminal', async () => {
  const page = await openScene('');
  const examples = JSON.parse(await page.textContent('#sim-examples') ?? '') as object;
  assert.deepEqual(new Set(LESSONS.flatMap((lesson) => lesson.examples)),
    new Set(Object.keys(examples)));
  for (const {name} of LESSONS.slice(1)) {
    await follow(page, `lesson=${name}`);
    await expectSameInTerminal(page);
  }
});

test('a bad link is refused with its reason, and changes nothing', async () => {
  const page = await openScene('lesson=<img src=x>');
  await sees(page, '#notice', 'lesson must be one of');
  const commands = await page.textContent('#terminal');
  for (const [hash, reason] of [
    ['seed=1;true', 'seed must be'], ['bugs=$(true)', 'a bug must be'], ['command=sh', 'each key'],
    ['store=__proto__', 'store must be'], ['nodes=10', 'from 2 to 9'], ['seconds=301', 'to 300'],
    ['steps=1:kill:n1%0AEND', 'step 1 is not'], ['steps=1:kill:n1%0A', 'step 1 is not'],
    ['steps=2:kill:n1,1:kill:n2', 'time of step 2'], ['steps=1:kill:n7', 'n7'], ['at=%', 'at must'],
    ['steps=1:kill:n1,2:pause:n1', 'n1'], [`steps=${'1:clock:n1:1,'.repeat(201)}`, 'at most 200'],
    ['x'.repeat(10_001), 'longer than'],
  ]) {
    await follow(page, hash);
    assert.match(await page.innerText('#notice'), new RegExp(reason), hash);
    assert.equal(await page.textContent('#terminal'), commands, hash);
  }
});
