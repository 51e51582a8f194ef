// Determines the correct answer to a lesson's question from the actual run.
import type {Finding} from '../wasm/types';
import {fateOf} from './clients';
import type {Stage} from './stage';
import {hasExited} from './view';

/** Returns the index of the correct choice, or undefined if the runs are inconclusive. */
export type Outcome = (stages: Stage[]) => number | undefined;

/** Servers need a moment to notice a cut. */
const SETTLE_MS = 1000;

function isKept(findings: Finding[]): boolean | undefined {
  if (findings.some(({verdict}) => verdict === 'fail')) return false;
  return findings.every(({verdict}) => verdict === 'pass') || undefined;
}

/** Returns 0 if both are true, 1 for only the first, 2 for only the second, and 3 for neither. */
function which([first, second]: (boolean | undefined)[]): number | undefined {
  if (first === undefined || second === undefined) return undefined;
  return (first ? 0 : 2) + (second ? 0 : 1);
}

/** Returns 0 if the experiment's first expectation holds, and 1 if it fails. */
export const firstPromise: Outcome = ([{findings}]) => {
  const kept = isKept(findings.slice(0, 1));
  return kept === undefined ? undefined : Number(!kept);
};

export const whichStore: Outcome = (stages) => which(stages.map(({findings}) => isKept(findings)));

type SideTest = (stage: Stage, side: string[], from: number, until: number) => boolean | undefined;

/** Applies a test to both sides of the first partition. The larger side counts as the first. */
function bySide(test: SideTest): Outcome {
  return ([stage]) => {
    const split = stage.moments.find(({sides}) => sides.length === 2);
    if (!split) return undefined;
    const until = stage.moments.find(({at, sides}) =>
      at > split.at && sides.join('/') !== split.sides.join('/'))?.at ?? stage.run.summary.duration;
    return which([...split.sides].sort((a, b) => b.length - a.length)
      .map((side) => test(stage, side, split.at, until)));
  };
}

/** Determines which side responded to its clients. */
export const whichSide = bySide(({run, operations}, side, from, until) => {
  const own = operations.filter(({began, ended, node}) =>
    began > from + SETTLE_MS && ended < until && side.includes(run.summary.nodes[node]));
  return own.length > 0 ? own.some((operation) => fateOf(operation) === 'ok') : undefined;
});

/** Determines on which side a server had exited by the end of the partition. */
export const whichSideExits = bySide(({run}, side, _, until) => side.some((name) =>
  hasExited(run, run.state(until - 1), run.summary.nodes.indexOf(name), until - 1)));
