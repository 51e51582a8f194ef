/* A snapshot is all that the web UI knows about severd at one moment, in the shapes of API.md. */
import type {Link} from 'chaos/web/cluster/view';
import {get} from './api';
import type {Run} from './run';

/** More nodes could not be distinguished on a ring. */
const NODES_MAX = 16;

export interface Node {
  name: string;
  kind: 'member' | 'client';
  addresses: string[];
}

export interface LinkState {
  link: string;
  open: boolean;
  faults: string[];
  bytes: number;
  dropped: Record<string, number>;
  held_bytes: number;
  connections: number;
}

export interface Rule {
  name: string;
  set_by: string;
  left_ns?: number;
}

export interface Partition extends Rule {
  links: string[];
}

export interface Fault extends Rule {
  type: string;
  link?: string;
  route?: string;
  applied: string;
  effective: boolean;
  delay_ns?: number;
  probability?: number;
  bytes_per_s?: number;
}

export interface Clock {
  node: string;
  offset_ns: number;
  drift_ppb: number;
  strobe_ns?: number;
  step_ns?: number;
  slew_ppb?: number;
  date?: string;
}

interface LabNode {
  name: string;
  running: boolean;
}

export interface Process {
  state: 'running' | 'exited' | 'restarting';
  leader?: boolean;
  paused?: boolean;
  exit_status?: number;
  signal?: number;
  error?: string;
}

interface Lists {
  nodes: Node[];
  links: LinkState[];
  partitions: Partition[];
  faults: Fault[];
  clocks: Clock[];
  routes: {name: string; protocol: string; listening: string | null; upstream: string}[];
}

export interface Snapshot extends Lists {
  status: {program_version: string; uptime_ns: number; ruleset_version: number; nodes: number;
    read_only?: boolean};
  run?: Run;
  /** Only the nodes that sever has started have a process. */
  processes: Map<string, Process>;
  lab: {up: boolean; nodes?: LabNode[]};
  /** Whether the user can choose to hide the clients. */
  hasChoice: boolean;
  /** The number of nodes that do not fit in the diagram. */
  leftOut: number;
}

export function parseLink(text: string): Link {
  const [from, to] = text.split('->');
  return [from, to];
}

export async function getList<K extends keyof Lists>(name: K, query = ''): Promise<Lists[K]> {
  return (await get<Lists>(name + query))[name];
}

/** The number of links grows quadratically, so a large cluster fetches only the drawn ones. */
async function getLinks(names: string[], areFew: boolean): Promise<LinkState[]> {
  const from = async (name: string) => (await getList('links', `?node=${name}`))
    .filter(({link}) => parseLink(link)[0] === name);
  const links = areFew ? await getList('links') : (await Promise.all(names.map(from))).flat();
  return links.filter(({link}) => parseLink(link).every((end) => names.includes(end)));
}

/** With fewer than two members, clients are always shown, since only their links can be cut. */
export async function takeSnapshot(withClients: boolean): Promise<Snapshot> {
  const all = await getList('nodes');
  const [members, clients] =
    ['member', 'client'].map((kind) => all.filter((node) => node.kind === kind));
  const hasChoice = members.length > 1 && clients.length > 0;
  const nodes = hasChoice && !withClients ? members : [...members, ...clients];
  const leftOut = nodes.splice(NODES_MAX).length;
  const [status, links, lab, partitions, faults, clocks, routes, reported] = await Promise.all([
    get<Snapshot['status']>('status'),
    getLinks(nodes.map((node) => node.name), all.length <= NODES_MAX),
    get<Snapshot['lab']>('lab'),
    getList('partitions'), getList('faults'), getList('clocks'), getList('routes'),
    get<{processes: Record<string, Process>}>('processes'),
  ]);
  return {status, lab, nodes, links, partitions, faults, clocks, routes, hasChoice, leftOut,
    processes: new Map(Object.entries(reported.processes))};
}
