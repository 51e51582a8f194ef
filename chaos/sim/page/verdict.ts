// The checkers' findings, and the few operations that show a failure.
import {seconds} from 'chaos/page/cluster/units';
import {type Child, html, svg} from 'chaos/page/shared/dom';
import type {Run} from '../wasm/engine';
import type {Finding, Operation} from '../wasm/types';
import {describeOperation} from './clients';

type Verdict = Finding['verdict'];

const SIGNS: Record<Verdict, string> = {pass: '✓', fail: '✕', unknown: '?', open: '…'};
/** More than these are a mere list of like cases, unless the checker says how they clash. */
const FEW = 4;
const BAR_MIN_PERCENT = 3;

const PLAIN: [RegExp, string][] = [
  [/^linearizable$/, 'all clients are told one story'],
  [/^availability of (?:writes of )?(\w+) during faults (.*)/, 'the $1 answers $2 during the cut'],
  [/^availability after faults (.*)/, '$1 are answered afterwards'],
  [/^minority stops/, 'the minority stops'],
  [/^minority shuts down/, 'the minority shuts itself down'],
  [/^recovers/, 'all serve again'],
];

export function headline(findings: Finding[], over: boolean): [Verdict, string] {
  const those = (verdict: Verdict) => findings.filter((finding) => finding.verdict === verdict);
  const isStory = ({expectation}: Finding) => expectation === 'linearizable';
  if (those('fail').some(isStory)) return ['fail', '✕ Caught: answers contradict each other'];
  if (those('fail').some(({expectation}) => /^availability.*at least/.test(expectation)))
    return ['fail', '✕ Too many clients were not served'];
  if (those('fail').length > 0) return ['fail', '✕ A promise was broken'];
  if (over) return those('pass').length === findings.length
    ? ['pass', '✓ Every promise was kept'] : ['unknown', '? Not all was put to the test'];
  if (those('pass').some(isStory)) return ['pass', '✓ No wrong answer so far'];
  if (those('pass').length > 0) return ['pass', '✓ Nothing broken so far'];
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
  const promise = PLAIN.reduce((text, [from, to]) => text.replace(from, to), expectation);
  const word = {pass: over ? 'kept' : 'kept so far', fail: 'broken', open: 'not tested yet',
    unknown: over ? 'not decided' : 'not tested yet'}[verdict];
  return html('div', {title: `${expectation}: ${summary}`},
    html('p', {}, html('b', {class: verdict}, `${SIGNS[verdict]} Promise ${word}:`),
      ` “${promise}”`),
    ...withEvidence ? [drawEvidence(run, evidence)] : [],
    ...verdict === 'fail' || word === 'not decided'
      ? [html('p', {class: 'quiet'}, why || summary)] : []);
}

/** Before the end, further promises are named only when broken: they would spoil the guess. */
export function drawFindings(run: Run, findings: Finding[], over: boolean): Child[] {
  const shown = findings.find(({verdict, evidence, why}) =>
    verdict === 'fail' && evidence.length > 0 && (why !== '' || evidence.length <= FEW));
  return findings.filter(({verdict}, i) => over || i === 0 || verdict === 'fail')
    .map((finding) => drawFinding(run, finding, finding === shown, over));
}
