/* Turns the diagram's gestures and menu commands into requests to a real severd. */
import {has, touches} from 'chaos/web/cluster/links';
import {VERBS} from 'chaos/web/cluster/menu';
import type {Cable, Choices, Link, Source} from 'chaos/web/cluster/view';
import {notify} from 'chaos/web/cluster/widgets';
import {remove, request} from './api';
import {capture} from './capture';
import {chooseLog} from './logs';
import {playStep, type RunNode} from './run';
import {getList, parseLink, type Snapshot} from './snapshot';

/** Shows the error if a change fails. A successful change appears through severd's event. */
export function attempt(change: Promise<unknown>): void {
  notify();
  change.catch(notify);
}

/** Cuts a partition's remaining links again before removing it, so that they never open. */
async function mend(links: Link[]): Promise<void> {
  for (const partition of await getList('partitions')) {
    const rest = partition.links.filter((link) => !has(links, parseLink(link)));
    if (rest.length === partition.links.length) continue;
    if (rest.length > 0) {
      const for_ns = partition.left_ns === 0 ? 1 : partition.left_ns; // 0 would never expire.
      await request('POST', 'partitions', {links: rest, for_ns});
    }
    await remove('partitions', partition.name);
  }
}

/** Updates the fault that this page set earlier, or adds one. Other clients' faults are kept. */
async function setFault(cable: Cable, type: string, parameters: object): Promise<void> {
  const link = cable.join('<->');
  const own = (await getList('faults'))
    .find((fault) => fault.set_by === 'page' && fault.type === type && fault.link === link);
  if (own) await request('PATCH', `faults/${encodeURIComponent(own.name)}`, parameters);
  else await request('POST', 'faults', {type, link, ...parameters});
}

function linkQuery(cable: Cable): string {
  return `?link=${encodeURIComponent(cable.join('<->'))}`;
}

async function clear(cable: Cable): Promise<void> {
  await request('DELETE', `faults${linkQuery(cable)}`);
  const [left] = (await getList('links', `?node=${cable[0]}`))
    .filter(({link}) => touches([parseLink(link)], cable)).flatMap((link) => link.faults);
  if (left) throw new Error(`${left} also affects other links. Remove it under "Active faults".`);
}

export function repairDisk(node: string): object {
  return {disk: {node, fault: 'none'}};
}

export function restoreCpu(node: string): object {
  return {cpu: {node, share: '100%'}};
}

function stepChoices(node: RunNode, hasDisks: boolean): Choices[] {
  const {name, state, disk, cpu} = node;
  const can = (fault: string) => !node.refused_faults?.includes(fault);
  const row = (title: string, steps: [label: string, step: object][]): Choices =>
    ({title, buttons: steps.map(([label, step]) => [label, () => attempt(playStep(step))])});
  const only = (test: boolean, ...steps: [string, object][]) => test ? steps : [];
  return [
    row('Process', [
      ...VERBS[state].flatMap(
        (verb) => only(can(verb.toLowerCase()), [verb, {[verb.toLowerCase()]: name}])),
      ...only(state === 'running' && can('stop'), ['Stop', {stop: name}]),
      ...only(state === 'running' && can('kill') && can('restart'),
        ['Kill for 3 s', {kill: name, for: '3s'}]),
    ]),
    row('Machine', [
      ...only(!!cpu, ['Full speed', restoreCpu(name)]),
      ...only(!cpu && can('cpu'), ['10% CPU', {cpu: {node: name, share: '10%'}}]),
      ...only(can('new-address'), ['New address', {restart: {node: name, new_address: true}}]),
    ]),
    row('Disk', [
      ...only(hasDisks && state !== 'down' && can('power-off'), ['Power off', {'power-off': name}]),
      ...only(hasDisks && !disk && can('disk'),
        ['Slow fsync', {disk: {node: name, fault: 'slow-fsync', delay: '1s'}}],
        ['Full', {disk: {node: name, fault: 'full'}}],
        ['Read errors', {disk: {node: name, fault: 'read-error'}}],
        ['Read-only', {disk: {node: name, fault: 'read-only'}}]),
      ...only(!!disk, ['Repair', repairDisk(name)]),
    ]),
    {title: 'Output', buttons: [['Show log', () => chooseLog(name)]]},
  ];
}

export function liveSource(latest: () => Snapshot | undefined): Source {
  const isInLab = (node: string) => latest()?.lab.nodes?.some(({name}) => name === node);
  const processChoices = (node: string): Choices[] => {
    const run = latest()?.run;
    const own = run?.nodes.find(({name}) => name === node);
    if (own) return stepChoices(own, run?.has_disks ?? false);
    return latest()?.processes.get(node)?.state !== 'exited' ? [] : [{title: 'Process',
      buttons: [['Restart', () => attempt(request('POST', `lab/nodes/${node}/restart`, {}))]]}];
  };
  const captures = (nodes: readonly string[], query: string): Choices[] => nodes.every(isInLab)
    ? [{title: 'Packets', buttons: [['Capture', () => attempt(capture(nodes.join('-'), query))]]}]
    : [];
  return {
    cut: (links) =>
      attempt(request('POST', 'partitions', {links: links.map((link) => link.join('->'))})),
    mend: (links) => attempt(mend(links)),
    slow: (cable, ms) => attempt(setFault(cable, 'latency', {delay_ns: ms * 1e6})),
    lose: (cable, percent) => attempt(setFault(cable, 'loss', {probability: percent / 100})),
    clear: (cable) => attempt(clear(cable)),
    setClock: (node, ms) => attempt(request('PUT', `clocks/${node}`, {offset_ns: ms * 1e6})),
    refuses: (node, fault) =>
      !!latest()?.run?.nodes.find(({name}) => name === node)?.refused_faults?.includes(fault),
    serverChoices: (node) => [
      ...processChoices(node),
      ...captures([node], `?node=${node}`),
    ],
    cableChoices: (cable) => captures(cable, linkQuery(cable)),
  };
}
