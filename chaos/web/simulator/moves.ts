// Converts the user's moves to words for a URL, and to steps of an experiment. Moves may come from
// an untrusted link, so only the table in this file can turn them into steps.
//
// The URL of a scene has the keys in the first list. The second list has the forms of STEP.
//
// - `lesson`: `free` (the default), `quorum`, `five`, `shutdown`, `half` and others. Select a
//   lesson to see its name in the URL.
// - `seed`: A number from 1 to 999999999.
// - `store`: `raftkv`, `apkv` or `both`, in free play.
// - `nodes`: The number of servers in free play, from 2 to 9.
// - `bugs`: Comma-separated names from `raftkv --bug list`.
// - `seconds`: The length of the run: 20 to 300 in free play, and up to twice the default in a
//   lesson.
// - `steps`: Up to 200 comma-separated `MILLISECONDS:STEP` entries in time order. The first
//   replaces a lesson's later steps.
// - `at`: The time in milliseconds at which the page opens, paused.
//
// - `cut:n1.n2:n3`: Cuts all links between two groups, here n1 and n2 against n3.
// - `cut-one-way:n1:n2`: Drops the traffic from n1 to n2.
// - `delay:n1:n2:MS`, `loss:n1:n2:PERCENT`: Adds latency or packet loss in both directions.
// - `clock:n1:MS`: Sets the offset of a clock.
// - `kill:n1`, `restart:n1`, `pause:n1`, `resume:n1`: Acts on a server's process.
// - `heal:NAME`, `clear:NAME`: Ends a cut or another fault. NAME is `all`, or for example `step3`
//   for the third step.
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
