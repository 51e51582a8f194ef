// Shows whether the expectations of a run hold.
import {type Child, html} from 'chaos/web/shared/dom';

export type Verdict = 'pass' | 'fail' | 'unknown' | 'open';

export interface Finding {
  expectation: string;
  verdict: Verdict;
  summary: string;
  /** The short form of the summary, which then appears only as a tooltip. */
  headline?: string;
  /** An explanation of the evidence, which replaces the summary. */
  why?: string;
}

const SIGNS: Record<Verdict, string> = {pass: '✓', fail: '✕', unknown: '?', open: '…'};

const PLAIN: [RegExp, string][] = [
  [/^linearizable$/, 'the cluster behaves like a single server (linearizable)'],
  [/^availability of (?:writes of )?(majority|minority) during faults (.*)/,
    'the $1 serves $2 of requests during the partition'],
  [/^availability after faults (.*)/, '$1 of requests are served afterwards'],
  [/^minority stops/, 'the minority stops serving'],
  [/^minority shuts down/, 'the minority shuts itself down'],
  [/^recovers/, 'the cluster recovers'],
];

export function headline(findings: Finding[], over: boolean): [Verdict, string] {
  const those = (verdict: Verdict) => findings.filter((finding) => finding.verdict === verdict);
  const isLinearizable = ({expectation}: Finding) => expectation === 'linearizable';
  if (those('fail').some(isLinearizable)) return ['fail', '✕ Responses contradict each other'];
  if (those('fail').some(({expectation}) => /^availability.*at least/.test(expectation)))
    return ['fail', '✕ Too many requests failed'];
  if (those('fail').length > 0) return ['fail', '✕ An expectation failed'];
  if (over) return those('pass').length === findings.length
    ? ['pass', '✓ All expectations passed'] : ['unknown', '? Some expectations were not tested'];
  if (those('pass').some(isLinearizable)) return ['pass', '✓ Consistent so far'];
  if (those('pass').length > 0) return ['pass', '✓ No failure so far'];
  return ['open', 'No verdict yet'];
}

export function drawFinding(finding: Finding, over: boolean, evidence: Child[] = []): Child {
  const {expectation, verdict, summary, why} = finding;
  const plain = PLAIN.reduce((text, [from, to]) => text.replace(from, to), expectation);
  const word = {pass: over ? 'Passed' : 'Holds so far', fail: 'Failed', open: 'Not tested yet',
    unknown: over ? 'Unknown' : 'Not tested yet'}[verdict];
  return html('div', {title: `${expectation}: ${summary}`},
    html('p', {}, html('b', {class: verdict}, `${SIGNS[verdict]} ${word}:`), ` “${plain}”`),
    ...evidence,
    ...verdict === 'fail' || word === 'Unknown'
      ? [html('p', {class: 'quiet'}, why || finding.headline || summary)] : []);
}
