/* Shows that a run has ended, and its verdict. */
import {drawFinding, type Finding, headline, type Verdict} from 'chaos/web/cluster/verdict';
import {setText, update} from 'chaos/web/cluster/widgets';
import {type Child, html, one} from 'chaos/web/shared/dom';
import {tally} from './requests';
import type {RunNode, RunVerdict} from './run';

function findingsOf({expectations}: RunVerdict): Finding[] {
  return expectations.map(
    ({text, result, summary, headline}) =>
      ({expectation: text, verdict: result, summary, headline}));
}

/** A run can have another result than its expectations suggest, for example after a crash. */
function summarize(verdict: RunVerdict): [Verdict, string] {
  const [result, words] = headline(findingsOf(verdict), true);
  if (verdict.result === result) return [result, words];
  return verdict.result === 'pass' ? ['pass', '✓ The run passed']
    : verdict.result === 'fail' ? ['fail', '✕ The run failed']
      : ['unknown', '? The run has no verdict'];
}

function drawVerdict(verdict: RunVerdict, nodes: RunNode[]): Child[] {
  const note = (text: string) => html('p', {class: 'quiet'}, text);
  return [
    ...verdict.obstacle ? [html('p', {}, verdict.obstacle)] : [],
    ...findingsOf(verdict).map((finding) => drawFinding(finding, true)),
    ...verdict.is_preliminary
      ? [note('A run without faults may still change this verdict. See the terminal.')] : [],
    ...nodes.some(({requests}) => requests) ? [note(`Requests: ${tally(nodes)}.`)] : [],
    note(`The report is in ${verdict.directory}.`),
  ];
}

/** Without an argument, the run is taken to go on. */
export function showEnding(ending?: {verdict?: RunVerdict; nodes: RunNode[]}): void {
  const verdict = ending?.verdict;
  one('#pill').hidden = !ending;
  one('#verdict').hidden = !verdict;
  const [result, words] = verdict ? summarize(verdict) : ['open', 'The run has ended'];
  one('#pill').className = `pill ${result}`;
  setText(one('#pill'), words);
  if (verdict) update(one('#verdicts'), verdict, () => drawVerdict(verdict, ending.nodes));
}
