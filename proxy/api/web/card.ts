/* Describes a node on its card: its state, the reason for it, and its requests or its traffic. */
import {touches} from 'chaos/web/cluster/links';
import {drawReply, type Reply} from 'chaos/web/cluster/requests';
import {list} from 'chaos/web/cluster/units';
import type {Link, Server} from 'chaos/web/cluster/view';
import {type Child, html} from 'chaos/web/shared/dom';
import type {RunNode} from './run';
import type {Node, Process, Snapshot} from './snapshot';

export interface LiveServer extends Server {
  notes: string[];
  /** How a node has exited by itself, with the line of its log that may say why. */
  exit?: string;
  reply?: Reply;
}

type Role = Pick<Server, 'look' | 'badge' | 'words'>;

/** A card has no room for the time at which a line was logged. */
const TIMESTAMP = /\d{4}-\d\d-\d\d[T ]\d\d:[\d:.,]+Z? /;
const STOPPED: Record<string, string> = {
  'kill': 'was killed', 'stop': 'was stopped', 'power-off': 'has no power', 'pause': 'is paused',
};

/** Returns a phrase that follows the name of a node that does not run. */
export function describeStop({step, state}: RunNode): string {
  return STOPPED[step ?? ''] ?? `is ${state}`;
}

function sentence(phrase: string): string {
  return `${phrase.charAt(0).toUpperCase()}${phrase.slice(1)}.`;
}

function downRole(own: RunNode | undefined, process: Process | undefined): Role {
  const role = (badge: string, ...phrases: (string | undefined)[]): Role =>
    ({look: 'down', badge, words: phrases.flatMap((text) => text ? sentence(text) : []).join(' ')});
  if (own?.exit) {
    return role(own.shut_down ? 'shut itself down' : 'exited',
      own.exited_in_minority ? 'was cut off from the majority' : 'was not stopped by Sever');
  }
  if (own?.step) return role('down', describeStop(own), process?.error);
  if (process?.state !== 'exited') return role('down', 'is not running');
  const {signal, exit_status = 0, error} = process;
  return role('down', signal ? `killed by signal ${signal}` : `exited with status ${exit_status}`,
    error);
}

export function roleOf(node: Node, snapshot: Snapshot, cuts: Link[], reply?: Reply): Role {
  const {name} = node;
  const own = snapshot.run?.nodes.find((other) => other.name === name);
  const process = snapshot.processes.get(name);
  if (own ? own.state === 'down' : process?.state === 'exited' ||
    snapshot.lab.nodes?.some((other) => other.name === name && !other.running))
    return downRole(own, process);
  const lost = snapshot.nodes.map((other) => other.name)
    .filter((other) => touches(cuts, [name, other]));
  const links = lost.length === 0 ? 'None of its links is cut.'
    : `Cut off from ${list(lost)}${own?.minority ? ', so it has no majority' : ''}.`;
  const words = !own?.problem ? links
    : `${sentence(own.problem)}${lost.length === 0 ? '' : ` ${links}`}`;
  if (node.kind === 'client') return {look: 'client', badge: 'client', words};
  if (own ? own.state === 'paused' : process?.paused)
    return {look: 'paused', badge: 'paused', words: 'Is frozen. Its messages are queued.'};
  if (own?.leader ?? process?.leader) return {look: 'leader', badge: 'leader', words};
  const mayBeReplica = reply?.servesSome && !own?.minority;
  if (reply?.fate === 'refused' && !mayBeReplica)
    return {look: 'refusing', badge: 'refuses', words};
  if (own?.ready === false) return {look: 'refusing', badge: 'not ready', words};
  const address = own?.port ? `:${own.port}` : node.addresses[0] ?? 'member';
  return {look: 'plain', badge: own?.role ?? address, words};
}

export function drawDetails({notes, exit, reply}: LiveServer): Child[] {
  return [
    ...exit ? [html('p', {class: 'exit', title: exit}, exit.replace(TIMESTAMP, ''))] : [],
    ...notes.map((note) => html('p', {class: 'quiet'}, note)),
    ...reply ? [drawReply(reply)] : [],
  ];
}
