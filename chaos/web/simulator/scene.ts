// A scene holds everything that determines a run: a lesson, its settings and the user's moves.
import type {Engine, Run} from '../wasm/engine';
import type {Experiment, Value} from '../wasm/types';
import {FREE_PLAY, type Lesson} from './lessons';
import {type Move, stepOf} from './moves';

export const MOVES_MAX = 200;
/** The examples that free play begins with. */
export const STORES = new Map([
  ['raftkv', ['cap/consistent']],
  ['apkv', ['cap/available']],
  ['both', ['cap/consistent', 'cap/available']],
]);

export interface Scene {
  lesson: Lesson;
  seed: number;
  bugs: string[];
  seconds: number;
  moves: Move[];
  /** Only free play uses this setting. */
  store: string;
  nodes: number;
}

export function sceneOf(lesson: Lesson): Scene {
  const {seed = 1, bugs = [], seconds = 12} = lesson;
  return {lesson, seed, bugs, seconds, moves: [], store: 'raftkv', nodes: 3};
}

/** Each move plays the whole run again, which has to stay quick. */
export function secondsMax(lesson: Lesson): number {
  return lesson === FREE_PLAY ? 300 : 2 * sceneOf(lesson).seconds;
}

function milliseconds(time: Value): number {
  return parseFloat(time as string) * ((time as string).endsWith('ms') ? 1 : 1000);
}

/** Returns a workload with one client per server, slow enough to watch. */
function calmWorkload({cluster, workload}: Experiment): Experiment['workload'] {
  const clients = Number(cluster.nodes);
  const calm = {...workload, clients, rate: 2 * clients};
  return workload.kind === 'register' ? {...calm, keys: 1, mix: {read: 50, write: 50}} : calm;
}

/** Builds the scene's experiment. The lesson's steps after the user's first move are left out. */
function experimentOf(example: Experiment, scene: Scene): Experiment {
  const base = scene.lesson !== FREE_PLAY ? example : {...example, name: 'free play', timeline: [],
    cluster: {...example.cluster, nodes: scene.nodes}, expect: ['linearizable']};
  const takeover = scene.moves[0]?.at ?? Infinity;
  const planned = (base.timeline ?? []).filter((step) => milliseconds(step.at) <= takeover);
  const {workload} = scene.lesson;
  return {
    ...base, seed: scene.seed, duration: `${scene.seconds}s`,
    workload: workload ? {...base.workload, ...workload} : calmWorkload(base),
    timeline: [...planned, ...scene.moves.map(stepOf)],
  };
}

/** Returns one run for each store. Throws if a run cannot be completed. */
export function play(engine: Engine, scene: Scene): Run[] {
  if (scene.moves.length > MOVES_MAX) throw new Error(`a scene has at most ${MOVES_MAX} steps`);
  const names = scene.lesson === FREE_PLAY ? STORES.get(scene.store) ?? [] : scene.lesson.examples;
  const runs: Run[] = [];
  try {
    for (const example of names.map((name) => engine.examples[name])) {
      const bugs = example.cluster.system === 'apkv' ? [] : scene.bugs;
      const run = engine.play(experimentOf(example, scene),
        [...scene.lesson.args ?? [], ...bugs.flatMap((bug) => ['--bug', bug])]);
      runs.push(run);
      if (run.summary.obstacle) throw new Error(run.summary.obstacle);
    }
    return runs;
  } catch (error) {
    for (const run of runs) run.free();
    throw error;
  }
}
