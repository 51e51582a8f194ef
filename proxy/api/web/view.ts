/* Converts a snapshot of severd into the view that the diagram shows. */
import {pairs, touches} from 'chaos/web/cluster/links';
import {bytes, offset, span} from 'chaos/web/cluster/units';
import type {Link, View} from 'chaos/web/cluster/view';
import {type LiveServer, roleOf} from './card';
import type {Rates} from './rates';
import {type Requests, tally} from './requests';
import {type Clock, type Fault, type LinkState, type Node, parseLink, type Snapshot}
  from './snapshot';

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

function describeTraffic(name: string, {nodes}: Snapshot, rates: Rates): string[] {
  const total = (linkTo: (other: string) => string) =>
    `${bytes(nodes.reduce((sum, other) => sum + rates.of(linkTo(other.name)), 0))}/s`;
  return [`sends ${total((other) => `${name}->${other}`)}`,
    `receives ${total((other) => `${other}->${name}`)}`];
}

function serverOf(
  node: Node, snapshot: Snapshot, cuts: Link[], rates: Rates, requests: Requests,
): LiveServer {
  const {name} = node;
  const own = snapshot.run?.nodes.find((other) => other.name === name);
  const reply = own && requests.replyOf(own);
  const role = roleOf(node, snapshot, cuts, reply);
  const clocks = snapshot.clocks.filter((clock) => clock.node === name).map(describeClock);
  return {name, ...role, reply, exit: own?.exit, notes: [
    ...clocks.filter(Boolean).map((words) => `clock ${words}`),
    ...own?.disk ? [`disk: ${own.disk}`] : [],
    ...own?.cpu ? [`CPU: ${own.cpu}`] : [],
    ...own?.requests ? [tally([own])]
      : role.look === 'down' ? [] : describeTraffic(name, snapshot, rates),
  ]};
}

export function viewOf(snapshot: Snapshot, rates: Rates, requests: Requests): View<LiveServer> {
  const linksThat = (test: (link: LinkState) => boolean) =>
    snapshot.links.filter(test).map(({link}) => parseLink(link));
  const [cuts, used] = [linksThat((link) => !link.open), linksThat(isUsed)];
  const isMember = (name: string) =>
    snapshot.nodes.some((node) => node.name === name && node.kind === 'member');
  return {
    servers: snapshot.nodes.map((node) => serverOf(node, snapshot, cuts, rates, requests)),
    cables: pairs(snapshot.nodes.map((node) => node.name))
      .filter((cable) => cable.every(isMember) || touches(used, cable)),
    cuts,
    faults: snapshot.faults.map((fault) => ({
      label: describeFault(fault) + (fault.effective ? '' : ' (no effect)'),
      links: linksThat((link) => link.faults.includes(fault.name)),
    })),
  };
}
