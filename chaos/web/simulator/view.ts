// Converts the state of a run at one time to the view that the picture shows.
import {pairs} from 'chaos/web/cluster/links';
import type {Reply} from 'chaos/web/cluster/requests';
import {count} from 'chaos/web/cluster/units';
import type {Link, Server, View} from 'chaos/web/cluster/view';
import type {Run} from '../wasm/engine';
import type {NodeState, State} from '../wasm/types';
import {replyAt} from './clients';
import {bestInformed, describeRole} from './roles';

export interface SimulatedServer extends Server {
  node: NodeState;
  /** The longest log of all, so that strips can be compared. */
  longest: number;
  reply?: Reply;
}

export interface NamedFault {
  name: string;
  type: string;
  links: Link[];
  label: string;
}

/** A snapshot counts as being sent if one of its chunks travels within this time. */
const TRANSFER_MS = 200;
const EXITED = {badge: 'exited', words: 'It lost its quorum and shut itself down.'};

export function faultsOf({summary: {nodes}, experiment}: Run, state: State): NamedFault[] {
  return state.faults.map(({name, type, links, step}) => {
    const {delay, loss} = experiment.timeline?.[step] as Record<string, {by: string} | undefined>;
    return {name, type, links: links.map(([from, to]) => [nodes[from], nodes[to]]),
      label: delay ? `${delay.by} latency` : loss ? `${loss.by} loss` : type};
  });
}

export function cutsOf(run: Run, state: State): Link[] {
  return faultsOf(run, state).flatMap(({type, links}) => type === 'cut' ? links : []);
}

/** Returns whether a server is down although no step has stopped it. */
export function hasExited({summary: {nodes, steps}}: Run, state: State, node: number, at: number):
    boolean {
  const signals =
      steps.filter((step) => (step.at ?? Infinity) <= at && step.signalled.includes(nodes[node]));
  return state.nodes[node].state === 'down' && !signals.at(-1)?.stops;
}

export function logLength({log}: NodeState): number {
  return log.reduce((sum, entries) => sum + entries.count, 0);
}

/** Summarizes the data of a replica. For a bank, this is the total balance. */
function holdings(run: Run, {values}: NodeState): string {
  const held = Object.values(values).filter((value) => value !== null);
  if (held.length === 0) return 'empty';
  const sum = held.reduce((a, b) => a + b);
  return run.experiment.workload.kind === 'set' ? count(sum, 'item') : String(sum);
}

export function viewOf(run: Run, at: number): View<SimulatedServer> {
  const state = run.state(at);
  const names = run.summary.nodes;
  const cuts = cutsOf(run, state);
  const longest = Math.max(...state.nodes.map(logLength));
  const reply = replyAt(run, at);
  const {voters} = bestInformed(state.nodes);
  const restoring = [...new Set(run.messages(at, at + TRANSFER_MS)
    .filter(({kind, fate}) => kind === 'snapshot' && fate === 'arrived').map(({to}) => to))];
  return {
    servers: state.nodes.map((node, i) => ({
      name: names[i], ...describeRole({names, nodes: state.nodes, cuts, restoring}, i),
      hasNoVote: voters.length > 0 && !voters.includes(i),
      ...hasExited(run, state, i, at) ? EXITED : {},
      node, longest, reply: reply[i], crowd: names.length === 1 ? reply[i]?.waiting : 0,
      caption: node.state === 'down' ? undefined : holdings(run, node),
    })),
    cables: pairs(names),
    cuts,
    faults: faultsOf(run, state).filter(({type}) => type !== 'cut'),
  };
}
