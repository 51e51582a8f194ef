// Shows the checkers' findings, and the operations that demonstrate a failure.
import {seconds} from 'chaos/web/cluster/units';
import {type Child, html, svg} from 'chaos/web/shared/dom';
import type {Run} from '../wasm/engine';
import type {Finding, Operation} from '../wasm/types';
import {describeOperation} from './clients';

type Verdict = Finding['verdict'];

const SIGNS: Record<Verdict, string> = {pass: '✓', fail: '✕', unknown: '?', open: '…'};
/** Evidence with more operations is shown only if the checker explains their conflict. */
const FEW = 4;
const BAR_MIN_PERCENT = 3;

const PLAIN: [RegExp, string][] = [
  [/^linearizable$/, 'the cluster behaves like a single server (linearizable)'],
  [/^availability of (?:writes of )?(\w+) during faults (.*)/,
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

function drawEvidence(run: Run, evidence: Operation[]): HTMLElement {
  const operations = [...evidence].sort((a, b) => a.began - b.began);
  const [from, to] = [operations[0].began, Math.max(...operations.map(({ended}) => ended))];
  const percent = (ms: number) => (100 - BAR_MIN_PERCENT) * ms / (to - from || 1);
  return html('figure', {class: 'evidence'},
    ...operations.map((operation) => html('p', {},
      `Client at ${run.summary.nodes[operation.node]} `,
      html('b', {}, describeOperation(run, operation)),
      svg('svg', {}, svg('rect', {x: `${percent(operation.began - from)}%`, height: '100%', rx: 2,
        width: `${Math.max(percent(operation.ended - operation.began), BAR_MIN_PERCENT)}%`})))),
    html('figcaption', {class: 'quiet'},
      ...[seconds(from, 3), 'time →', seconds(to, 3)].map((text) => html('span', {}, text))));
}

function drawFinding(run: Run, finding: Finding, withEvidence: boolean, over: boolean): Child {
  const {expectation, verdict, summary, evidence, why} = finding;
  const plain = PLAIN.reduce((text, [from, to]) => text.replace(from, to), expectation);
  const word = {pass: over ? 'Passed' : 'Holds so far', fail: 'Failed', open: 'Not tested yet',
    unknown: over ? 'Unknown' : 'Not tested yet'}[verdict];
  return html('div', {title: `${expectation}: ${summary}`},
    html('p', {}, html('b', {class: verdict}, `${SIGNS[verdict]} ${word}:`),
      ` “${plain}”`),
    ...withEvidence ? [drawEvidence(run, evidence)] : [],
    ...verdict === 'fail' || word === 'Unknown'
      ? [html('p', {class: 'quiet'}, why || summary)] : []);
}

/** Before the end, later expectations are shown only if they fail, so as not to spoil the guess. */
export function drawFindings(run: Run, findings: Finding[], over: boolean): Child[] {
  const shown = findings.find(({verdict, evidence, why}) =>
    verdict === 'fail' && evidence.length > 0 && (why !== '' || evidence.length <= FEW));
  return findings.filter(({verdict}, i) => over || i === 0 || verdict === 'fail')
    .map((finding) => drawFinding(run, finding, finding === shown, over));
}
