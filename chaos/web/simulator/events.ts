// Describes the events of a run in sentences, by comparing each state with the next.
import {pairs, sides, touches} from 'chaos/web/cluster/links';
import {list, offset} from 'chaos/web/cluster/units';
import type {Link} from 'chaos/web/cluster/view';
import type {Run} from '../wasm/engine';
import type {NodeState, State} from '../wasm/types';
import {bestInformed} from './roles';
import {cutsOf, faultsOf, hasExited} from './view';

export interface Moment {
  at: number;
  sentences: string[];
  /** Something is cut, faulty, paused or down from here on. */
  troubled: boolean;
  sides: string[][];
}

const BRIEF_MS = 300;

/** Returns the state, ignoring the brief loss of a majority during an election. */
function settledState(run: Run, at: number, was: State): State {
  const [state, later] = [run.state(at), run.state(at + BRIEF_MS)];
  state.nodes.forEach((node, i) => {
    if (node.serves !== later.nodes[i].serves) node.serves = was.nodes[i].serves;
  });
  return state;
}

function describeCuts(names: string[], cuts: Link[]): string {
  if (cuts.length === 0) return 'All links are healed.';
  const groups = sides(names, cuts).sort((a, b) => a.length - b.length);
  if (groups.length > 2) return `The network is partitioned into ${groups.length} groups.`;
  if (groups.length === 2) return `Partition: ${list(groups[0])} can’t reach ${list(groups[1])}.`;
  const cables = pairs(names).filter((cable) => touches(cuts, cable));
  return `Links cut: ${list(cables.map((cable) => cable.join('–')))}.`;
}

function describeNode(self: number, was: NodeState, is: NodeState, started: boolean):
    string | undefined {
  if (was.state !== is.state) {
    if (is.state !== 'running') return `is ${is.state}`;
    return was.state === 'paused' ? 'resumes' : started ? 'restarts' : undefined;
  }
  if (was.role !== 'leader' && is.role === 'leader') return `is elected leader (term ${is.term})`;
  if (was.role === 'leader' && is.role !== 'leader')
    return is.term > was.term ? 'learns of a newer term and steps down'
      : `steps down because it ${is.voters.includes(self) ? 'has lost its quorum' : 'was removed'}`;
  if (is.installs > was.installs)
    return `installs the leader’s snapshot, which covers ${is.snapshot} entries`;
  if (started && is.voters.includes(self) && was.serves !== is.serves)
    return is.serves ? 'has a quorum again' : 'has no quorum and refuses requests';
  return undefined;
}

function describeMembership(names: string[], was: State, is: State): string[] {
  const [before, after] = [was, is].map(({nodes}) => bestInformed(nodes));
  const standing = ({voters, learners}: NodeState, node: number) => voters.includes(node)
    ? 'becomes a voter' : learners.includes(node) ? 'joins as a learner' : 'is removed';
  return names.flatMap((name, i) => before.voters.length > 0 &&
    standing(before, i) !== standing(after, i) ? [`${name} ${standing(after, i)}.`] : []);
}

function differences(run: Run, was: State, is: State, at: number): string[] {
  const names = run.summary.nodes;
  const onlyIn = (state: State, other: State) => faultsOf(run, state).filter(
    ({name, type}) => type !== 'cut' && !other.faults.some((fault) => fault.name === name))
    .map(({links, label}) => `${links[0].join('–')}: ${label}.`);
  const cuts = cutsOf(run, is);
  const isStep = run.summary.steps.some((step) => step.at === at); // a drift is reported only then
  return [
    ...cutsOf(run, was).join() === cuts.join() ? [] : [describeCuts(names, cuts)],
    ...onlyIn(was, is).map((words) => `Fault removed from ${words}`),
    ...onlyIn(is, was).map((words) => `Fault added to ${words}`),
    ...is.nodes.flatMap((node, i) => {
      const exits = was.nodes[i].state !== 'down' && hasExited(run, is, i, at);
      const words = exits ? 'has no quorum and shuts itself down'
        : describeNode(i, was.nodes[i], node, at >= 0);
      return words ? [`${names[i]} ${words}.`] : [];
    }),
    ...describeMembership(names, was, is),
    ...is.nodes.flatMap(({clock}, i) => !isStep || Math.abs(clock - was.nodes[i].clock) < 1 ? []
      : [`The clock of ${names[i]} is ${clock ? offset(clock) : 'correct again'}.`]),
  ];
}

export function momentsOf(run: Run): Moment[] {
  const {begin, duration, nodes} = run.summary;
  const moments: Moment[] = [];
  let was = run.state(begin);
  for (let at = run.next(begin, 'change'); at < duration; at = run.next(at, 'change')) {
    const is = settledState(run, at, was);
    moments.push({at, sentences: differences(run, was, is, at),
      sides: sides(nodes, cutsOf(run, is)),
      troubled: at >= 0 && (is.faults.length > 0 || is.nodes.some((n) => n.state !== 'running'))});
    was = is;
  }
  return moments;
}
