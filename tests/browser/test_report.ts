// Tests the HTML report in a browser. The run is simulated and always the same: it lasts 12 s,
// partitioned from 3 to 8 s, with a leader on each side.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {LEFT, WIDE} from 'chaos/web/report/view';
import {
  contrast, expectFits, directory, open, type Page, program, source, test,
} from 'tests/browser/rig';

const run = spawnSync(program('sever'), ['sim', join(source, 'examples/split-brain/three.yaml'),
  '--seed', '1', '--out', join(directory, 'split'), '--', '--bug', 'half-quorum'],
  {encoding: 'utf8'});
assert.equal(run.status, 1, run.stdout + run.stderr);
const report = join(directory, 'split/report.html');

/** Returns the point at a fraction of the first chart's time axis. */
async function point(page: Page, share: number): Promise<[number, number]> {
  const {x, y, width} = await page.locator('.plot').first().evaluate((plot) => {
    plot.scrollIntoView({block: 'center'});
    return plot.getBoundingClientRect().toJSON() as DOMRect;
  });
  return [x + width * (LEFT + WIDE * share) / 100, y + 50];
}

/** Asserts that the three charts, the nodes' lanes and the clients' lanes have these labels. */
async function expectAxes(page: Page, seconds: number[]): Promise<void> {
  const axis = seconds.map((at) => `${at} s`);
  assert.deepEqual(await page.locator('.dygraph-axis-label-x, .time .axis text').allTextContents(),
    [axis, axis, axis, axis, axis].flat());
}

/** Returns the colour at the top of the last chart, at a fraction of its time axis. */
function paint(page: Page, share: number): Promise<string> {
  return page.locator('.plot').last().locator('canvas').first().evaluate(
    (canvas: HTMLCanvasElement, percent) =>
      String(canvas.getContext('2d')?.getImageData(canvas.width * percent / 100, 1, 1, 1).data),
    LEFT + WIDE * share);
}
const NOTHING = '0,0,0,0', BAND = '243,223,184,255', DARK_BAND = '77,61,27,255';

test('topology, logs and charts follow the slider and the pointer', async () => {
  const page = await open(report);
  const output = page.locator('output'), links = page.locator('.moment .link');
  const values = page.locator('.values');
  assert.match(await output.innerText(), /partitioned/); // it opens at the failure
  await page.getByRole('slider').press('Home');
  assert.equal(await links.count(), 3);
  assert.equal(await page.locator('.selected').innerText(), 'Selected time: 0.00 s');
  assert.equal(await paint(page, 0.5), BAND);

  await page.mouse.click(...await point(page, 0.5));
  assert.match(await output.innerText(), /^(5\.99|6\.0\d) s: partitioned/);
  assert.equal(await links.count(), 1);
  assert.match(await page.locator('.entry:has(+ .selected)').innerText(), /^[345]\.\d\d s/);
  assert.notEqual(await paint(page, 0.5), BAND); // the cursor
  assert.match(await values.first().innerText(), /majority 1\d\d; minority [5-8]\d/);

  await page.mouse.move(...await point(page, 0.13));
  assert.match((await values.allInnerTexts()).join('|'),
    /^(1\.5\d) s: [12]\d\d\|\1 s: median [\d.]+, p99 [\d.]+\|\1 s: 0$/);
  assert.match(await output.innerText(), /partitioned/);
});

test('all pictures zoom together, with their bands', async () => {
  const page = await open(report);
  await page.mouse.move(...await point(page, 6.3 / 12));
  await page.mouse.down();
  await page.mouse.move(...await point(page, 9.7 / 12), {steps: 3});
  await page.mouse.up();
  await expectAxes(page, [7, 8, 9]);
  assert.deepEqual([await paint(page, 0.48), await paint(page, 0.52)], [BAND, NOTHING]);
  const healed = await page.locator('.time .band').last().evaluate(
    (band) => band.getBoundingClientRect().right);
  assert.ok(Math.abs(healed - (await point(page, 0.5))[0]) < 10);

  await page.mouse.dblclick(...await point(page, 0.5));
  await expectAxes(page, [0, 2, 4, 6, 8, 10, 12]);
  await page.getByRole('slider').press('End');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await expectAxes(page, [6, 8, 10, 12]);
});

test('the report is readable on a phone in light and dark mode', async () => {
  const page = await open(report, {phone: true});
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({colorScheme});
    // The browser announces the change some frames later, and only then are the charts redrawn.
    const band = colorScheme === 'dark' ? DARK_BAND : BAND;
    for (let frame = 0; frame < 600 && await paint(page, 0.6) !== band; frame++)
      await page.evaluate(() => new Promise(requestAnimationFrame));
    assert.equal(await paint(page, 0.6), band);
    for (const [selector, property, least] of [
      ['body', 'color', 4.5], ['.ink', 'fill', 4.5], ['.dygraph-axis-label', 'color', 4.5],
      ['path.all', 'stroke', 3], ['path.minority', 'stroke', 3], ['rect.bad', 'fill', 3],
    ] as const) assert.ok(await contrast(page, selector, property) >= least, selector);
    await expectFits(page);
  }
  const zero = await page.locator('.dygraph-axis-label-x').first().evaluate((label) => {
    const letters = new Range();
    letters.selectNodeContents(label);
    const {left, right} = letters.getBoundingClientRect();
    return (left + right) / 2;
  });
  assert.ok(Math.abs(zero - (await point(page, 0))[0]) < 4, '"0 s" is not beneath its moment');
});

test('charts remain visible when scripts and styles are blocked', async () => {
  const strict = join(directory, 'strict.html');
  writeFileSync(strict, readFileSync(report, 'utf8').replace('<head>',
    '<head><meta http-equiv="Content-Security-Policy" content="default-src \'none\'">'));
  const page = await open(strict);
  assert.match(await page.locator('.verdict').innerText(), /^Fail: /);
  assert.equal(await page.locator('.chart .band:visible').count(), 3);
  assert.equal(await page.locator('input, button, canvas').count(), 0);
});

test('the plotting library keeps the notice of its licence', () => {
  assert.match(readFileSync(report, 'utf8'), /@license .*dygraphs.*MIT/);
});
