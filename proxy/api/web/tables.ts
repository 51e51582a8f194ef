/* Renders the tables beside the diagram, which list the active settings, links and routes. */
import {bothWays, has, without} from 'chaos/web/cluster/links';
import {VERBS} from 'chaos/web/cluster/menu';
import {bytes, span} from 'chaos/web/cluster/units';
import type {Link} from 'chaos/web/cluster/view';
import {button, setText, update} from 'chaos/web/cluster/widgets';
import {all, html, one} from 'chaos/web/shared/dom';
import {remove} from './api';
import {describeStop} from './card';
import type {Rates} from './rates';
import {playStep, type RunNode} from './run';
import {parseLink, type Rule, type Snapshot} from './snapshot';
import {attempt, repairDisk, restoreCpu} from './source';
import {describeClock, describeFault, isUsed} from './view';

const LINKS_NAMED = 8;
const NODES_NAMED = 16;

function arrows(link: string): string {
  return link.replace('<->', ' ↔ ').replace('->', ' → ');
}

/** Returns two groups of nodes if these are exactly the links between them. */
function splitOf(links: Link[]): string[][] | undefined {
  const names = [...new Set(links.flat())].sort();
  const far = names.filter((name) => has(links, [names[0], name]));
  const near = names.filter((name) => !far.includes(name));
  const between = near.flatMap((a) => far.flatMap((b) => bothWays([a, b])));
  return names.length <= NODES_NAMED && between.length === links.length &&
    without(between, links).length === 0 ? [near, far] : undefined;
}

function describeLinks(links: string[]): string {
  const set = new Set(links);
  const groups = splitOf(links.map(parseLink));
  if (groups) return groups.map((group) => group.join(', ')).join(' ↔ ');
  const texts = links.map(parseLink).flatMap(([from, to]) =>
    !set.has(`${to}->${from}`) ? [`${from} → ${to}`] : from < to ? [`${from} ↔ ${to}`] : []);
  const more = texts.splice(LINKS_NAMED).length;
  return texts.join(', ') + (more ? ` and ${more} more` : '');
}

function origin({name, set_by, left_ns}: Rule): string {
  return `${name}, set by ${set_by}${left_ns ? `, expires in ${span(left_ns / 1e6)}` : ''}`;
}

interface Row {
  text: string;
  note: string;
  /** The label of the button that ends the fault, and the name of what it acts on. */
  verb: string;
  name: string;
  end: () => Promise<unknown>;
}

function removable(collection: string, name: string, text: string, note = ''): Row {
  return {text, note, name, verb: 'Remove', end: () => remove(collection, name)};
}

function rowsOfNode(node: RunNode): Row[] {
  const {name, state, disk} = node;
  const [verb] = VERBS[state];
  return [
    ...state === 'running' ? [] : [{text: `${name} ${describeStop(node)}`, note: '', name, verb,
      end: () => playStep({[verb.toLowerCase()]: name})}],
    ...disk ? [{text: `disk of ${name}: ${disk}`, note: '', name, verb: 'Repair',
      end: () => playStep(repairDisk(name))}] : [],
    ...node.cpu ? [{text: `CPU of ${name}: ${node.cpu}`, note: '', name, verb: 'Restore',
      end: () => playStep(restoreCpu(name))}] : [],
  ];
}

function showRules({partitions, faults, clocks, run}: Snapshot): void {
  const rules = [
    ...partitions.map((cut) =>
      removable('partitions', cut.name, `cut ${describeLinks(cut.links)}`, origin(cut))),
    ...faults.map((fault) => removable('faults', fault.name,
      `${describeFault(fault)} on ${fault.route ?? arrows(fault.link ?? '')}`,
      `${origin(fault)}; applies to ${fault.applied}`)),
    ...clocks.filter(describeClock).map((clock) =>
      removable('clocks', clock.node, `clock of ${clock.node} ${describeClock(clock)}`)),
    ...run?.nodes.flatMap(rowsOfNode) ?? [],
  ];
  // The countdowns are updated in place, so that no button is replaced during a click.
  update(one('#rules'), rules.map((rule) => ({...rule, note: ''})), () => rules.length === 0
    ? [html('li', {}, 'No partition, fault or clock skew is active.')]
    : rules.map(({text, verb, name, end}) => html('li', {},
      html('span', {class: 'grow'}, text, html('span', {class: 'quiet'})),
      button(verb, () => attempt(end()), {'aria-label': `${verb} ${name}`}))));
  all('#rules .quiet').forEach((note, i) => setText(note, rules[i].note));
}

function showTable(selector: string, title: string, heads: string[], rows: string[][]): void {
  const row = (cell: 'th' | 'td', texts: string[]) =>
    html('tr', {}, ...texts.map((text) => html(cell, {}, text)));
  update(one(selector), rows, () => rows.length === 0 ? [] : [html('h2', {}, title),
    html('table', {}, row('th', heads), ...rows.map((texts) => row('td', texts)))]);
}

export function showTables(snapshot: Snapshot, rates: Rates): void {
  showRules(snapshot);
  showTable('#links', 'Links', ['link', 'state', 'rate', 'dropped', 'held'],
    snapshot.links.filter(isUsed).map(({link, open, faults, dropped, held_bytes}) => [
      arrows(link), [open ? 'open' : 'cut', ...faults].join(', '), `${bytes(rates.of(link))}/s`,
      Object.entries(dropped).flatMap(([cause, n]) => n ? [`${n} by ${cause}`] : []).join(', '),
      held_bytes ? bytes(held_bytes) : '',
    ]));
  showTable('#routes', 'Routes', ['route', 'listens on', 'upstream'], snapshot.routes.map((route) =>
    [`${route.name} (${route.protocol})`, route.listening ?? 'nothing', route.upstream]));
}
