// Converts the user's moves to words for a URL, and to steps of an experiment. Moves may come from
// an untrusted link, so only the table in this file can turn them into steps.
import type {Step} from '../wasm/types';

export interface Move {
  /** Whole milliseconds. */
  at: number;
  /** A verb and its arguments: "cut:n1:n2.n3". */
  words: string;
}

const NAME = '[a-z][a-z0-9]{0,15}';
const GROUP = `${NAME}(?:\\.${NAME}){0,8}`;

const FORMS: [pattern: string, step: (parts: string[], name: string) => Step][] = [
  [`cut:(${GROUP}):(${GROUP})`,
    ([a, b], name) => ({cut: `${a}<->${b}`.replaceAll('.', ','), name})],
  [`cut-one-way:(${NAME}):(${NAME})`, ([a, b], name) => ({cut: `${a}->${b}`, name})],
  [`delay:(${NAME}):(${NAME}):(\\d{1,4})`,
    ([a, b, ms], name) => ({delay: {link: `${a}<->${b}`, by: `${ms}ms`}, name})],
  [`loss:(${NAME}):(${NAME}):(\\d{1,3})`,
    ([a, b, percent], name) => ({loss: {link: `${a}<->${b}`, by: `${percent}%`}, name})],
  [`clock:(${NAME}):(-?\\d{1,8})`, ([node, ms]) => ({clock: {node, offset: `${ms}ms`}})],
  [`(heal|clear|kill|restart|pause|resume):(${NAME})`, ([verb, what]) => ({[verb]: what})],
];

/** A cut or fault is named after its place among the moves: step1, step2, ... */
export function stepOf({at, words}: Move, index: number): Step {
  for (const [pattern, step] of FORMS) {
    const match = new RegExp(`^${pattern}$`).exec(words);
    if (match) return {at: `${at}ms`, ...step(match.slice(1), `step${index + 1}`)};
  }
  throw new Error(`step ${index + 1} is not a valid step`);
}
