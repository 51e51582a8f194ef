/* Renders the tables beside the diagram, which list the active settings, links and routes. */
import {bytes, span} from 'chaos/web/cluster/units';
import {button, setText, update} from 'chaos/web/cluster/widgets';
import {all, html, one} from 'chaos/web/shared/dom';
import {remove} from './api';
import type {Rates} from './rates';
import {parseLink, type Rule, type Snapshot} from './snapshot';
import {attempt} from './source';
import {describeClock, describeFault, isUsed} from './view';

const LINKS_NAMED = 8;

function arrows(link: string): string {
  return link.replace('<->', ' ↔ ').replace('->', ' → ');
}

function describeLinks(links: string[]): string {
  const set = new Set(links);
  const texts = links.map(parseLink).flatMap(([from, to]) =>
    !set.has(`${to}->${from}`) ? [`${from} → ${to}`] : from < to ? [`${from} ↔ ${to}`] : []);
  const more = texts.splice(LINKS_NAMED).length;
  return texts.join(', ') + (more ? ` and ${more} more` : '');
}

function origin({name, set_by, left_ns}: Rule): string {
  return `${name}, set by ${set_by}${left_ns ? `, expires in ${span(left_ns / 1e6)}` : ''}`;
}

function showRules({partitions, faults, clocks}: Snapshot): void {
  const rules = [
    ...partitions.map((cut) => ({collection: 'partitions', name: cut.name,
      text: `cut ${describeLinks(cut.links)}`, note: origin(cut)})),
    ...faults.map((fault) => ({collection: 'faults', name: fault.name,
      text: `${describeFault(fault)} on ${fault.route ?? arrows(fault.link ?? '')}`,
      note: `${origin(fault)}; applies to ${fault.applied}`})),
    ...clocks.filter(describeClock).map((clock) => ({collection: 'clocks', name: clock.node,
      text: `clock of ${clock.node} ${describeClock(clock)}`, note: ''})),
  ];
  // The countdowns are updated in place, so that no button is replaced during a click.
  update(one('#rules'), rules.map((rule) => ({...rule, note: ''})), () => rules.length === 0
    ? [html('li', {}, 'No partition, fault or clock skew is active.')]
    : rules.map(({collection, name, text}) => html('li', {},
      html('span', {class: 'grow'}, text, html('span', {class: 'quiet'})),
      button('Remove', () => attempt(remove(collection, name)),
        {'aria-label': `Remove ${name}`}))));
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
