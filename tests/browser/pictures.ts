// `make pictures`: takes the manual's screenshots from the real product.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {card, drag, outward, sees} from 'tests/browser/hands';
import {withShutdown} from 'tests/browser/live';
import {directory, open, type Page, program, source, test} from 'tests/browser/rig';

async function save(page: Page, name: string, height: number): Promise<void> {
  const width = page.viewportSize()?.width ?? 0;
  await page.screenshot({path: join(source, 'chaos/doc', name), fullPage: true,
    clip: {x: 0, y: 0, width, height}});
}

test('shutdown.png', () => withShutdown(async (page) => {
  await sees(page, '.server.leader');
  await sees(page, '.side.majority', '3 of 5');
  for (const name of ['n1', 'n2', 'n3']) await sees(page, card(name), 'Serves requests');
  await page.locator('.lanes .refused').nth(15).waitFor();
  const stage = await page.locator('main .stage').boundingBox();
  assert.ok(stage);
  await save(page, 'shutdown.png', stage.y + stage.height + 12);
}));

test('split-brain.png', async () => {
  const file = pathToFileURL(program('../share/sever/page.html')).href;
  const page = await open(`${file}#seed=5&bugs=half-quorum&at=2000`, {reducedMotion: true});
  const leader = await page.locator('.server.leader').getAttribute('data-name') ?? '';
  await drag(page, await outward(page, leader, 1.6));
  await page.fill('#time', '8000');
  await sees(page, '.pill.fail');
  assert.equal(await page.locator('.server.leader').count(), 2);
  await save(page, 'split-brain.png', 760);
});

test('report.png', async () => {
  const out = join(directory, 'run');
  const experiment = 'examples/split-brain/three.yaml';
  const words = ['sim', experiment, '--out', out, '--', '--bug', 'half-quorum'];
  assert.equal(spawnSync(program('sever'), words, {cwd: source}).status, 1);
  await save(await open(join(out, 'report.html'), {laptop: true}), 'report.png', 768);
});
