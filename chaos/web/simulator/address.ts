// Encodes a scene in the URL fragment. A link is untrusted, so each value is a bounded number or
// comes from a list, and steps must match the patterns in moves.ts.
import {FREE_PLAY, LESSONS} from './lessons';
import type {Move} from './moves';
import {type Scene, sceneOf, secondsMax, STORES} from './scene';

const LENGTH_MAX = 10_000;

function fieldsOf(scene: Scene): Record<string, string | number> {
  const {lesson, seed, store, nodes, seconds} = scene;
  return {
    lesson: lesson.name, seed, ...lesson === FREE_PLAY ? {store, nodes} : {}, seconds,
    bugs: scene.bugs.join(), steps: scene.moves.map(({at, words}) => `${at}:${words}`).join(),
  };
}

export function formatAddress(scene: Scene, at?: number): string {
  const usual = fieldsOf(sceneOf(scene.lesson));
  const fields = Object.entries(fieldsOf(scene))
    .filter(([key, value]) => key === 'lesson' || key === 'seed' || value !== usual[key]);
  if (at !== undefined) fields.push(['at', Math.ceil(at)]);
  return `#${fields.map((field) => field.join('=')).join('&')}`;
}

function whole(what: string, text: string, min: number, max: number): number {
  const number = Number(text) + 0; // "-0" is 0
  if (/^-?\d{1,9}$/.test(text) && number >= min && number <= max) return number;
  throw new Error(`${what} must be a whole number from ${min} to ${max}`);
}

function oneOf(what: string, text: string, known: string[]): string {
  if (known.includes(text)) return text;
  throw new Error(`${what} must be one of ${known.join(', ')}`);
}

function parseMoves(texts: string[], endMs: number): Move[] {
  let at = 0;
  return texts.map((text, i) => {
    const [time, ...words] = text.split(':');
    at = whole(`the time of step ${i + 1}`, time, at, endMs);
    return {at, words: words.join(':')};
  });
}

/** Throws an error that explains the problem without quoting the untrusted link. */
export function parseAddress(hash: string, knownBugs: string[]): {scene: Scene; at?: number} {
  if (hash.length > LENGTH_MAX) throw new Error(`it is longer than ${LENGTH_MAX} characters`);
  const given = new URLSearchParams(hash.slice(1));
  const names = LESSONS.map(({name}) => name);
  const lesson = LESSONS[names.indexOf(oneOf('lesson', given.get('lesson') ?? names[0], names))];
  const usual = sceneOf(lesson);
  for (const key of given.keys()) oneOf('each key', key, [...Object.keys(fieldsOf(usual)), 'at']);
  const number = (key: string, min: number, max: number) =>
    given.has(key) ? whole(key, given.get(key) ?? '', min, max) : undefined;
  const list = (key: string) => given.get(key)?.split(',').filter(Boolean);
  const seconds = number('seconds', usual.seconds, secondsMax(lesson)) ?? usual.seconds;
  const scene = {
    lesson, seconds,
    seed: number('seed', 1, 999_999_999) ?? usual.seed,
    nodes: number('nodes', 2, 9) ?? usual.nodes,
    store: oneOf('store', given.get('store') ?? usual.store, [...STORES.keys()]),
    bugs: [...new Set(list('bugs') ?? usual.bugs)].map((bug) => oneOf('a bug', bug, knownBugs)),
    moves: parseMoves(list('steps') ?? [], seconds * 1000),
  };
  return {scene, at: number('at', -60_000, seconds * 1000)};
}
