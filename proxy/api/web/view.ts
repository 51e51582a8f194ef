/* Converts a snapshot of severd into the view that the diagram shows. */
import {pairs, touches} from 'chaos/web/cluster/links';
import {bytes, list, offset, span} from 'chaos/web/cluster/units';
import type {Link, Server, View} from 'chaos/web/cluster/view';
import type {Rates} from './rates';
import {type Clock, type Fault, type LinkState, type Node, parseLink, type Process, type Snapshot}
  from './snapshot';

export interface LiveServer extends Server {
  notes: string[];
}

export function describeFault({type, probability, delay_ns, bytes_per_s}: Fault): string {
  if (probability !== undefined) return `${type} ${Number((probability * 100).toPrecision(3))}%`;
  if (bytes_per_s !== undefined) return `${type} ${bytes(bytes_per_s)}/s`;
  return delay_ns ? `${type} ${span(delay_ns / 1e6)}` : type;
}

/** Returns an empty string if the clock is not skewed. */
export function describeClock(clock: Clock): string {
  const {date, offset_ns, drift_ppb, strobe_ns, step_ns, slew_ppb} = clock;
  return [
    date && `set to ${date}`,
    offset_ns && offset(offset_ns / 1e6),
    slew_ppb && `slewed at ${slew_ppb / 1000} ppm`,
    drift_ppb && (drift_ppb === -1e9 ? 'frozen' : `drifts by ${drift_ppb / 1000} ppm`),
    strobe_ns && `strobes by ±${span(strobe_ns / 1e6)}`,
    step_ns && `steps once, ${offset(step_ns / 1e6)}`,
  ].filter(Boolean).join(', ');
}

export function isUsed(link: LinkState): boolean {
  return link.bytes > 0 || link.connections > 0 || !link.open || link.faults.length > 0;
}

function describeExit({signal, exit_status, error}: Process): string[] {
  return [signal ? `killed by signal ${signal}` : `exited with status ${exit_status ?? 0}`,
    ...error ? [error] : []];
}

function serverOf(node: Node, snapshot: Snapshot, cuts: Link[], rates: Rates): LiveServer {
  const {name} = node;
  const names = snapshot.nodes.map((other) => other.name);
  const lost = names.filter((other) => touches(cuts, [name, other]));
  const inLab = snapshot.lab.nodes?.find((other) => other.name === name);
  const process = snapshot.processes.get(name);
  const ended = inLab?.running === false || process?.state === 'exited';
  const look = ended ? 'down' : node.kind === 'client' ? 'client' : process?.paused ? 'paused'
    : process?.leader ? 'leader' : 'plain';
  const total = (linkTo: (other: string) => string) =>
    `${bytes(names.reduce((sum, other) => sum + rates.of(linkTo(other)), 0))}/s`;
  const clocks = snapshot.clocks.filter((clock) => clock.node === name).map(describeClock);
  return {
    name,
    look,
    badge: look === 'plain' ? node.addresses[0] ?? 'member' : look,
    words: lost.length > 0 ? `Cut off from ${list(lost)}.` : 'None of its links is cut.',
    notes: process?.state === 'exited' ? describeExit(process) : [
      `sends ${total((other) => `${name}->${other}`)}`,
      `receives ${total((other) => `${other}->${name}`)}`,
      ...clocks.filter(Boolean).map((words) => `clock ${words}`),
    ],
  };
}

export function viewOf(snapshot: Snapshot, rates: Rates): View<LiveServer> {
  const linksThat = (test: (link: LinkState) => boolean) =>
    snapshot.links.filter(test).map(({link}) => parseLink(link));
  const [cuts, used] = [linksThat((link) => !link.open), linksThat(isUsed)];
  const isMember = (name: string) =>
    snapshot.nodes.some((node) => node.name === name && node.kind === 'member');
  return {
    servers: snapshot.nodes.map((node) => serverOf(node, snapshot, cuts, rates)),
    cables: pairs(snapshot.nodes.map((node) => node.name))
      .filter((cable) => cable.every(isMember) || touches(used, cable)),
    cuts,
    faults: snapshot.faults.map((fault) => ({
      label: describeFault(fault) + (fault.effective ? '' : ' (no effect)'),
      links: linksThat((link) => link.faults.includes(fault.name)),
    })),
  };
}
