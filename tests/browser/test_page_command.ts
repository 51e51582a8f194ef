// Tests `sever page` in the build directory and after installation.
import assert from 'node:assert/strict';
import {execFileSync, spawnSync} from 'node:child_process';
import {existsSync, readFileSync, realpathSync, rmSync, statSync} from 'node:fs';
import {join} from 'node:path';
import {directory, program, source, test} from 'tests/browser/rig';

const built = realpathSync(program('../share/sever/page.html'));

function page(args: string[], env = {}, sever = program('sever')) {
  return spawnSync(sever, ['page', ...args], {env, encoding: 'utf8'});
}

test('the page is small', () => {
  const {size} = statSync(built);
  assert.ok(size < 1_000_000, `${size} bytes`);
});

test('sever page prints the path and opens an available browser', () => {
  assert.equal(page([]).stdout, `${built}\n`);
  assert.equal(page([], {BROWSER: 'echo'}).stdout, `${built}\n${built}\n`);
  assert.match(page([], {DISPLAY: ':0', PATH: directory}).stderr, /xdg-open: .*open this file/);
});

test('--out writes a copy, or says why not', () => {
  const copy = join(directory, 'copy.html');
  assert.equal(page(['--out', copy], {BROWSER: 'echo'}).stdout, `${copy}\n`);
  assert.ok(readFileSync(copy).equals(readFileSync(built)));
  assert.match(page(['--out', directory]).stderr, /cannot write the file: Is a directory/);
  assert.equal(page(['--out']).status, 2);
});

test('the page is installed, and a missing page gives build instructions', () => {
  const root = join(realpathSync(directory), 'root');
  const [sever, installed] = [join(root, 'bin/sever'), join(root, 'share/sever/page.html')];
  execFileSync('.ci/install', ['install', program('..'), root], {cwd: source});
  assert.equal(page([], {}, sever).stdout, `${installed}\n`);
  rmSync(installed);
  const missing = page([], {}, sever);
  assert.equal(missing.status, 2);
  assert.match(missing.stderr, /`make page`/);
  execFileSync('.ci/install', ['uninstall', program('..'), root], {cwd: source});
  assert.ok(!existsSync(join(root, 'share/sever')));
});
