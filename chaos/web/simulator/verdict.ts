// Shows the checkers' findings, and the operations that demonstrate a failure.
import {seconds} from 'chaos/web/cluster/units';
import {drawFinding} from 'chaos/web/cluster/verdict';
import {type Child, html, svg} from 'chaos/web/shared/dom';
import type {Run} from '../wasm/engine';
import type {Finding, Operation} from '../wasm/types';
import {describeOperation} from './clients';

/** Evidence with more operations is shown only if the checker explains their conflict. */
const FEW = 4;
const BAR_MIN_PERCENT = 3;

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

/** Before the end, later expectations are shown only if they fail, so as not to spoil the guess. */
export function drawFindings(run: Run, findings: Finding[], over: boolean): Child[] {
  const shown = findings.find(({verdict, evidence, why}) =>
    verdict === 'fail' && evidence.length > 0 && (why !== '' || evidence.length <= FEW));
  return findings.filter(({verdict}, i) => over || i === 0 || verdict === 'fail')
    .map((finding) =>
      drawFinding(finding, over, finding === shown ? [drawEvidence(run, finding.evidence)] : []));
}
