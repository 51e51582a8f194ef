// Prints how many simulated seconds the WebAssembly engine runs, records and checks per CPU second,
// after a warm-up.   usage: node wasm.js BUILD/wasm EXAMPLE
import {readFileSync} from 'node:fs';
import {Engine} from 'chaos/web/wasm/engine';

const [directory, example] = process.argv.slice(2);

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

const examples = readFileSync(`${directory}/examples.json`, 'utf8');
void Engine.load(readFileSync(`${directory}/sim.wasm`), examples).then((engine) => {
  measure(engine, 20);
  console.log(String(measure(engine, 30)));
});
