// Tests the report of a try, for the shop in examples/payment.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {cpSync} from 'node:fs';
import {join} from 'node:path';
import {contrast, directory, expectFits, open, program, source, test} from 'tests/browser/rig';

const REPORT = join(directory, 'out/report.html');

test('a_try_opens_with_its_summary_and_its_table', async () => {
  cpSync(join(source, 'examples/payment'), join(directory, 'shop'), {recursive: true});
  const run = spawnSync(program('sever'), ['try', '--exactly-once', '--settle', '2s', '--jobs', '1',
    '--write', 'curl -X POST localhost:8300/orders/{value}',
    '--read', 'curl localhost:8400/charges',
    '--only', 'clock bank', '--only', 'pause bank', '--for', '4s', '--out', '../out', 'Procfile'],
  {cwd: join(directory, 'shop'), encoding: 'utf8'});
  assert.equal(run.status, 1, run.stdout + run.stderr);
  const page = await open(REPORT, {laptop: true, scripts: false});
  const summary = await page.locator('.summary').first().innerText();
  assert.match(summary, /took effect twice[^]*Repeat: sever run [^]*longest lasted[^]*not tested/);
  const table = await page.locator('.faults').boundingBox();
  assert.ok(table && table.y + table.height < 768);
  assert.equal(await page.locator('.inside:visible').count(), 0);
});

test('a_finding_leads_to_its_row_and_no_row_to_the_verdict_of_another', async () => {
  const page = await open(REPORT, {scripts: false});
  await page.locator('.finding a').click();
  assert.match(await page.locator('.inside:visible').innerText(),
    /frozen[^]*the same request[^]*The log of bank/);
  assert.deepEqual(await page.locator('.inside:visible .window > text').allTextContents(),
    ['bank', 'shop']);
  assert.equal(await page.locator('tbody.pass a').count(), 0);
  assert.equal(await page.locator('tbody.fail a[href^="run-"]').count(), 1);
  assert.doesNotMatch(await page.locator('tbody.pass .requests').innerText(), /shop\s*\d+ read/);
});

test('the_report_of_a_try_suits_a_dark_phone', async () => {
  const page = await open(REPORT, {phone: true, dark: true});
  for (const name of await page.locator('.cells summary').all()) await name.click();
  await page.locator('.log summary').first().click();
  await expectFits(page);
  assert.ok(await contrast(page, '.window .hit', 'fill') >= 4.5);
  assert.ok(await contrast(page, '.finding strong', 'color') >= 4.5);
});
