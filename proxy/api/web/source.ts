/* Turns the diagram's gestures and menu commands into requests to a real severd. */
import {has, touches} from 'chaos/web/cluster/links';
import type {Cable, Choices, Link, Source} from 'chaos/web/cluster/view';
import {notify} from 'chaos/web/cluster/widgets';
import {remove, request} from './api';
import {capture} from './capture';
import {getList, parseLink} from './snapshot';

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

export function liveSource(
  isInLab: (node: string) => boolean, hasExited: (node: string) => boolean,
): Source {
  const restart = (node: string) => attempt(request('POST', `lab/nodes/${node}/restart`, {}));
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
    serverChoices: (node) => [
      {title: 'Process', buttons: hasExited(node) ? [['Restart', () => restart(node)]] : []},
      ...captures([node], `?node=${node}`),
    ],
    cableChoices: (cable) => captures(cable, linkQuery(cable)),
  };
}
