// Builds the manual's site, and searches it without a web server.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {mkdirSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {directory, open, program, source, test} from 'tests/browser/rig';

const site = join(directory, 'site');

function build(cwd: string) {
  const words = [join(source, 'chaos/web/manual/build.py'), program('../manual-search.js'), site];
  return spawnSync('python3', words, {cwd, encoding: 'utf8'});
}

test('the search finds a section, and accepts options and keys', async () => {
  const built = build(source);
  assert.equal(built.status, 0, built.stderr);
  const page = await open(join(site, 'search.html'));
  await page.fill('#query', 'xfail'); // Only keywords.txt has this word.
  assert.equal(await page.getAttribute('article a', 'href'), 'chaos/doc/SEVER.html#known-failures');
  for (const query of ['--jitter', 'expect: [linearizable]', 'How do I replace Toxiproxy?']) {
    await page.fill('#query', query);
    await page.waitForSelector('article');
  }
  await page.click('article a');
  await page.waitForURL(/#replacing-toxiproxy$/);
});

test('a broken link fails the build', () => {
  mkdirSync(join(directory, 'chaos/doc'), {recursive: true});
  for (const link of ['missing.txt', '#missing']) {
    writeFileSync(join(directory, 'chaos/doc/README.md'), `# Index\n\n[A page](${link})\n`);
    const built = build(directory);
    assert.equal(built.status, 1);
    assert.ok(built.stderr.includes(`${link} is broken`), built.stderr);
  }
});
