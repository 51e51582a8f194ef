// Fuzzes the page's links. Each link is generated from the grammar and may then be damaged. It
// must either be refused with a message, or round-trip, play and be describable at any time.
//   test_links [SEED [COUNT]]    COUNT (1) seeds from that one
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import {formatAddress, parseAddress} from 'chaos/web/simulator/address';
import {LESSONS} from 'chaos/web/simulator/lessons';
import {stepOf} from 'chaos/web/simulator/moves';
import {play, type Scene} from 'chaos/web/simulator/scene';
import {momentsOf} from 'chaos/web/simulator/events';
import {viewOf} from 'chaos/web/simulator/view';
import {Engine} from 'chaos/web/wasm/engine';
import {program, test} from 'tests/browser/rig';

const EDGES = ['', '0', '-0', '-1', '1', '007', '1e3', '0x10', '1.5', 'NaN', '٣', '100', '101',
  '9999', '99999999', '-99999999', '999999999', '4294967296'];
const NAMES = ['n9', 'db', 'all', 'rest', 'leader', 'follower', 'majority', 'minority', 'random',
  'clients', 'brain', 'cable', 'step1', 'null', 'constructor', '__proto__'];
const SPLINTERS = [...'09az-.,:=&%+# \n\0\'"`$;<{\\é\ud800', '%0A', '%00', '%ff', '%26', ...EDGES];

class Dice {
  constructor(private state: number) {}

  below(bound: number): number {
    let bits = this.state = this.state + 0x9e3779b9 | 0;
    for (const factor of [0x85ebca6b, 0xc2b2ae35]) bits = Math.imul(bits ^ bits >>> 15, factor);
    return Math.floor((bits >>> 0) / 2 ** 32 * bound);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)];
  }

  /** Returns `usual` most of the time, and otherwise one of `odd`. */
  or(usual: string | number, odd: readonly string[]): string {
    return this.below(12) ? String(usual) : this.pick(odd);
  }
}

function drawSteps(dice: Dice): string {
  const node = () => dice.or(`n${1 + dice.below(3)}`, NAMES);
  const number = (bound: number) => dice.or(dice.below(bound), EDGES);
  const forms = [
    () => `cut:${node()}:${node()}`, () => `cut:${node()}.${node()}:${node()}`,
    () => `cut-one-way:${node()}:${node()}`, () => `clock:${node()}:${number(9000)}`,
    () => `delay:${node()}:${node()}:${number(900)}`,
    () => `loss:${node()}:${node()}:${number(99)}`,
    () => `${dice.pick(['heal', 'clear'])}:${dice.or('all', NAMES)}`,
    () => `${dice.pick(['kill', 'kill', 'pause', 'pause', 'restart', 'resume'])}:${node()}`,
  ];
  let at = 0;
  return Array.from({length: dice.below(5)},
    () => `${dice.or(at += dice.below(3) * dice.below(900), EDGES)}:${dice.pick(forms)()}`).join();
}

function damage(dice: Dice, link: string): string {
  const [at, from] = [1 + dice.below(link.length), dice.below(link.length)];
  const piece = dice.below(3) ? dice.pick(SPLINTERS) : link.slice(from, from + dice.below(30));
  return link.slice(0, at) + piece + link.slice(at + dice.below(3));
}

function drawLink(dice: Dice, bugs: string[]): string {
  const own = dice.below(2) ? [`lesson=${dice.or(dice.pick(LESSONS).name, NAMES)}`]
    : [`store=${dice.or(dice.pick(['raftkv', 'apkv', 'both']), NAMES)}`,
      `nodes=${dice.or(2 + dice.below(8), EDGES)}`];
  const optional = [`seed=${dice.or(1 + dice.below(1e6), EDGES)}`, `seconds=${dice.or(20, EDGES)}`,
    `bugs=${dice.or(dice.pick(bugs), NAMES)},${dice.pick(bugs)}`,
    `at=${dice.or(dice.below(3000), EDGES)}`].filter(() => dice.below(3) === 0);
  let link = `#${[...own, ...optional, `steps=${drawSteps(dice)}`].join('&')}`;
  while (dice.below(3) === 0) link = damage(dice, link);
  return link;
}

/** Returns undefined if the link is refused. Other errors, such as traps, are rethrown. */
function unlessRefused<T>(attempt: () => T): T | undefined {
  try {
    return attempt();
  } catch (error) {
    if ((error as Error).name !== 'Error') throw error;
    assert.match((error as Error).message, /^[^\n<]*\w/);
    return undefined;
  }
}

function read(link: string, bugs: string[]): {scene: Scene; at?: number} | undefined {
  const found = unlessRefused(() => parseAddress(link, bugs));
  if (!found || !unlessRefused(() => found.scene.moves.map(stepOf))) return undefined;
  const written = formatAddress(found.scene, found.at);
  assert.match(written, /^#[a-z0-9=&,:.-]+$/);
  assert.deepEqual(parseAddress(written, bugs), found);
  return found;
}

function plays(engine: Engine, scene: Scene): boolean {
  const runs = unlessRefused(() => play(engine, scene));
  for (const run of runs ?? []) {
    const moments = momentsOf(run);
    const views = [...scene.moves, {at: run.summary.end}].map(({at}) => viewOf(run, at));
    assert.doesNotMatch(JSON.stringify([moments, views, run.verdict(run.summary.end)]),
      /undefined|NaN/);
    run.free();
  }
  return runs !== undefined;
}

/** For the default seeds, at least a tenth of the links must be accepted and a tenth refused. */
function fuzz(name: string, usual: number, takes: (engine: Engine, link: string) => boolean): void {
  test(name, async () => {
    const engine = await Engine.load(readFileSync(program('../wasm/sim.wasm')),
      readFileSync(program('../wasm/examples.json'), 'utf8'));
    const given = process.argv.slice(2).map(Number);
    const [first, count = 1] = given.length > 0 ? given : [1, usual];
    let taken = 0;
    for (let seed = first; seed < first + count; seed++) {
      const link = drawLink(new Dice(seed), engine.bugs);
      try {
        taken += Number(takes(engine, link));
      } catch (error) {
        console.log(`${JSON.stringify(link)}\nto repeat: ${process.argv[1]} ${seed}`);
        throw error;
      }
    }
    assert.ok(given.length > 0 || (taken > count / 10 && taken < count * 0.9), `${taken} taken`);
  });
}

fuzz('a link is refused, or is safe and round-trips', 20_000,
  (engine, link) => read(link, engine.bugs) !== undefined);

fuzz('a parsed link is refused, or can be played and described', 300, (engine, link) => {
  const found = read(link, engine.bugs);
  return found !== undefined && plays(engine, found.scene);
});
