// Prints how many simulated seconds the page's engine plays, records and judges in a CPU second,
// once it is warm.   usage: node wasm.js BUILD/wasm EXAMPLE
import {readFileSync} from 'node:fs';
import {Engine} from 'chaos/web/wasm/engine';

const [folder, example] = process.argv.slice(2);

function measure(engine: Engine, seeds: number): number {
  const before = process.cpuUsage();
  let simulatedMs = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const run = engine.play({...engine.examples[example], seed});
    run.verdict(run.summary.end);
    simulatedMs += run.summary.duration;
    run.free();
  }
  const {user, system} = process.cpuUsage(before);
  return Math.round(1000 * simulatedMs / (user + system));
}

const examples = readFileSync(`${folder}/examples.json`, 'utf8');
void Engine.load(readFileSync(`${folder}/sim.wasm`), examples).then((engine) => {
  measure(engine, 20);
  console.log(String(measure(engine, 30)));
});
