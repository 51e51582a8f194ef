// Compares the WebAssembly simulator with `sever sim`, which is run with the commands that the
// page prints.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {mkdtempSync, readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {Engine} from 'chaos/web/wasm/engine';
import {terminal} from 'chaos/web/wasm/terminal';
import type {Experiment, Step, Value} from 'chaos/web/wasm/types';
import {directory, program, test} from 'tests/browser/rig';

const loading = Engine.load(readFileSync(program('../wasm/sim.wasm')),
  readFileSync(program('../wasm/examples.json'), 'utf8'));

function check(name: string, body: (engine: Engine) => void): void {
  test(name, async () => body(await loading));
}

interface Native {
  name: string;
  obstacle: string | null;
  expectations: {verdict: string; summary: string}[];
}

function playNatively(experiment: Experiment, args: string[]): {native: Native; cwd: string} {
  const {file, sim} = terminal(experiment, args);
  const cwd = mkdtempSync(join(directory, 'run-'));
  const script = `${file}\n${sim.replace('sever sim', 'exec "$0" sim --json --out out')}`;
  const done = spawnSync('sh', ['-c', script, program('sever')],
    {cwd, encoding: 'utf8', timeout: 120_000});
  return {native: JSON.parse(done.stdout) as Native, cwd};
}

function expectSame(engine: Engine, experiment: Experiment, args: string[] = []): void {
  const run = engine.play(experiment, args);
  const {native, cwd} = playNatively(experiment, args);
  const what = `${experiment.name} ${args.join(' ')}`;
  const history = run.history();
  assert.equal(native.obstacle, null);
  assert.ok(history.length > 10_000, what);
  assert.ok(history === readFileSync(join(cwd, 'out/history.jsonl'), 'utf8'), what);
  const words = (found: {verdict: string; summary: string}) => `${found.verdict} ${found.summary}`;
  assert.deepEqual(run.verdict(run.summary.end).map(words), native.expectations.map(words));
  run.free();
}

/** Lowers the rate of a set workload, whose reads would otherwise total millions of elements. */
function withLowerRate(experiment: Experiment): Experiment {
  const {workload} = experiment;
  return workload.kind === 'set' ? {...experiment, workload: {...workload, rate: 50}} : experiment;
}

const STEPS: Step[] = [
  {delay: {link: 'n1<->n2', by: '30ms±20ms', distribution: 'normal'}},
  {delay: {link: 'n3->n1', by: '10ms±5ms', distribution: 'pareto'}},
  {loss: {link: 'n2<->n3', by: '20%'}},
  {rate: {link: 'n1->n3', to: '200kbit'}},
  {fault: {type: 'duplicate', link: 'n2->n1', probability: '30%'}},
  {fault: {type: 'corrupt', link: 'n3->n2', probability: '5%'}},
  {clock: {node: 'n2', offset: '-1h', drift: '500ppm'}},
  {clear: 'all'}, {split: 'n1,+1 / rest'}, {heal: 'all'}, {cut: 'n1->n2', name: 'one way'},
  {pause: 'n3'}, {resume: 'n3'}, {heal: 'one way'}, {kill: 'n1'}, {restart: 'n1'},
];

check('each example has the same history and verdict as a native run', (engine) => {
  assert.ok('split-brain/five' in engine.examples && 'apkv/cart' in engine.examples);
  for (const experiment of Object.values(engine.examples)) {
    expectSame(engine, withLowerRate(experiment));
  }
  expectSame(engine, engine.examples['split-brain/three'], ['--bug', 'half-quorum']);
  expectSame(engine, withLowerRate(engine.examples['ledger/clocks']), ['--clock', 'wall']);
});

check('each kind of step preserves earlier history and matches a native run', (engine) => {
  for (const name of ['cap/consistent', 'cap/available']) {
    const cluster = {...engine.examples[name].cluster, network: 'lab'};
    const start = {...engine.examples[name], cluster, seed: '9007199254740993', duration: '7s'};
    let run = engine.play({...start, timeline: []});
    STEPS.forEach((step, i) => {
      const at = 300.25 + 350 * i;
      const timeline = [...run.experiment.timeline ?? [], {at: `${Math.ceil(at)}ms`, ...step}];
      const next = engine.play({...start, timeline});
      const [before, after] = [run, next].map((each) =>
        [each.state(at), each.operations(at - 300, at).filter((one) => one.ended <= at)]);
      assert.deepEqual(after, before);
      assert.equal(next.summary.steps[i].at, Math.ceil(at));
      run.free();
      run = next;
    });
    assert.equal(run.summary.obstacle, '');
    expectSame(engine, run.experiment);
  }
});

check('stepping forwards and backwards visits the same times', (engine) => {
  const run = engine.play(engine.examples['split-brain/three']);
  assert.equal(run.next(1000, 'change'), 3000);
  for (let at = 3000, i = 0; i < 200; i++) {
    const next = run.next(at, 'message');
    assert.ok(next > at);
    assert.equal(run.previous(next, 'message'), at);
    at = next;
  }
  assert.equal(run.next(Infinity, 'change'), run.summary.end);
  assert.equal(run.previous(NaN, 'change'), run.summary.begin);
});

check('an invalid experiment is refused, and the engine stays usable', (engine) => {
  const three = engine.examples['split-brain/three'];
  const having = (step: Step) => () => engine.play({...three, timeline: [{at: '1s', ...step}]});
  const deep = JSON.parse('['.repeat(99) + ']'.repeat(99)) as Value;
  assert.throws(having({kill: 'n9'}), /n9/);
  assert.throws(having({kill: 'n1\0'}), /control character/);
  assert.throws(having({kill: deep}), /nested deeper/);
  assert.throws(() => engine.play(three, ['--bug', 'none']), /--bug/);
  assert.throws(() => engine.play(three, ['--help']), /only prints its help or version/);
  assert.throws(() => engine.play({...three, duration: '24h'}), /too long to record/);
  const run = having({resume: 'n1'})();
  assert.equal(run.summary.obstacle, "n1 is running, so it can't be resumed");
  run.free();
  assert.throws(() => run.state(0), /freed/);
  for (const bug of engine.bugs) {
    engine.play({...three, duration: '100ms', timeline: []}, ['--bug', bug]).free();
  }
  assert.equal(engine.bugs[0], 'half-quorum');
});

check('terminal commands quote their values', (engine) => {
  const name = '$(touch a) `touch b` \' " \\ # {x}: ü 😀';
  const short = {...engine.examples['cap/available'], duration: '1s', timeline: []};
  const {native, cwd} = playNatively({...short, name}, ['--data', name]);
  assert.equal(native.name, name);
  assert.deepEqual(readdirSync(cwd), ['out', 'scene.yaml']);
  assert.deepEqual(readdirSync(playNatively({...short, name: '\nEND\ntouch c'}, []).cwd),
    ['scene.yaml']);
});
