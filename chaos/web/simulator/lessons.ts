// Reads the lessons of chaos/lessons. Each is an experiment with a question and an explanation.
import files from 'lesson-files';
import type {Experiment} from '../wasm/types';
import {firstPromise, type Outcome, whichSide, whichSideExits, whichStore} from './outcomes';

export interface Lesson {
  name: string;
  title: string;
  /** Paths below examples/; two are shown side by side. */
  examples: string[];
  args?: string[];
  bugs?: string[];
  seed?: number;
  seconds?: number;
  /** Changes to the example's workload, where one slow client at each server would not do. */
  workload?: Experiment['workload'];
  scenario: string;
  question: string;
  choices: string[];
  outcome: Outcome;
  /** The explanation for each choice. Only the one for the actual outcome is shown. */
  reasons: Record<number, string | undefined>;
}

/** The mode without a lesson. It asks a question only when a planted bug is turned on. */
export const FREE_PLAY: Lesson = {
  name: 'free', title: 'What if the network breaks?', examples: [], seconds: 20,
  scenario: 'These servers keep copies of one number. Each has a client that reads and writes it.',
  question: 'Will the responses that clients get stay consistent?',
  choices: ['Yes, they stay consistent', 'No, they contradict each other'], outcome: firstPromise,
  reasons: {1: `No single server could have given the responses that the verdict shows, so they are
    not linearizable.`},
};

const OUTCOMES = new Map([['first-expectation', firstPromise], ['side-that-serves', whichSide],
  ['side-that-exits', whichSideExits], ['store-that-passes', whichStore]]);

function readLesson([path, file]: [string, typeof files[string]]): Lesson[] {
  const {browser, arguments: words = []} = file;
  if (!browser) return [];
  const refuse = (problem: string): never => {
    throw new Error(`chaos/${path}.yaml: browser: ${problem}`);
  };
  const integer = (text?: string) => text === undefined ? undefined
    : /^\d+$/.test(text) ? Number(text) : refuse(`'${text}' is not an integer`);
  const choice = (text: string) => browser.choices.includes(text) ? browser.choices.indexOf(text)
    : refuse(`the reason for '${text}' belongs to no choice`);
  return [{
    ...browser, name: path.replace(/.*-/, ''),
    examples: [file.experiment, browser.beside ?? []].flat().map((name) => name.split('.')[0]),
    args: words.filter((word, i) => word !== '--bug' && words[i - 1] !== '--bug'),
    bugs: words.filter((_, i) => words[i - 1] === '--bug'),
    seed: integer(browser.seed), seconds: integer(browser.seconds),
    outcome: OUTCOMES.get(browser.outcome) ??
      refuse(`the outcome must be one of ${[...OUTCOMES.keys()].join(', ')}`),
    reasons: Object.fromEntries(
      Object.entries(browser.reasons).map(([to, why]) => [choice(to), why])),
  }];
}

export const LESSONS: Lesson[] = [FREE_PLAY, ...Object.entries(files).flatMap(readLesson)];
