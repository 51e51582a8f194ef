// Builds the menus of servers and links. They offer every action that gestures do, so the page also
// works with a keyboard.
import {html} from 'chaos/web/shared/dom';
import {bothWays, linksOf, touches, without} from './links';
import {offset, span} from './units';
import type {Cable, Choices, Link, Source, View} from './view';
import {button} from './widgets';

type Buttons = Choices['buttons'];

/** The steps that a process accepts in each state. If it does not run, the first one repairs it. */
export const VERBS = {running: ['Kill', 'Pause'], paused: ['Resume', 'Kill'], down: ['Restart']};

function cutAndMend(view: View, source: Source, links: Link[], cut: string, mend: string): Buttons {
  const whole = without(links, view.cuts);
  const buttons: Buttons = [];
  if (whole.length < links.length) buttons.push([mend, () => source.mend(links)]);
  if (whole.length > 0) buttons.push([cut, () => source.cut(whole)]);
  return buttons;
}

export function serverMenu(view: View, source: Source, name: string): Choices[] {
  const skews = source.refuses?.(name, 'clock') ? [] : [-3_600_000, -2000, 0, 2000, 3_600_000];
  return [
    {title: 'Network',
      buttons: cutAndMend(view, source, linksOf(view, name), 'Isolate', 'Reconnect')},
    ...source.serverChoices(name),
    {title: 'Clock skew', buttons: skews.map(
      (ms) => [ms ? offset(ms) : 'None', () => source.setClock(name, ms)])},
  ];
}

export function cableMenu(view: View, source: Source, cable: Cable): Choices[] {
  const links = bothWays(cable);
  const losses = cable.some((name) => source.refuses?.(name, 'loss')) ? [] : [5, 30, 70];
  const faulty = view.faults.some((fault) => touches(fault.links, cable));
  return [
    {title: 'Both directions', buttons: cutAndMend(view, source, links, 'Cut', 'Heal')},
    {title: 'Cut one direction', buttons: without(links, view.cuts).map(
      (link) => [link.join(' → '), () => source.cut([link])])},
    {title: 'Add latency', buttons: [20, 100, 500].map(
      (ms) => [span(ms), () => source.slow(cable, ms)])},
    {title: 'Add packet loss', buttons: losses.map(
      (percent) => [`${percent}%`, () => source.lose(cable, percent)])},
    {title: 'Active faults', buttons: faulty ? [['Remove faults', () => source.clear(cable)]] : []},
    ...source.cableChoices(cable),
  ];
}

export function isMenuOpen(): boolean {
  return document.querySelector('.menu[open]') !== null;
}

export function openMenu(anchor: Element, heading: string, rows: Choices[]): void {
  const menu = html('dialog', {'class': 'menu', 'aria-label': heading}, html('div', {},
    html('h2', {}, heading),
    ...rows.filter((row) => row.buttons.length > 0).map(({title, buttons}) => html('fieldset', {},
      html('legend', {}, title), ...buttons.map(([label, act]) => button(label, act)))),
    html('button', {'class': 'close', 'aria-label': 'Close'}, '×')));
  menu.addEventListener('click', ({target}) => {
    if (target === menu || target instanceof HTMLButtonElement) menu.close();
  });
  menu.addEventListener('close', () => menu.remove());
  document.body.append(menu);
  menu.showModal();
  const box = anchor.getBoundingClientRect();
  const fit = (wanted: number, room: number) => `${Math.max(8, Math.min(wanted, room - 8))}px`;
  menu.style.left = fit(box.x + box.width / 2 + 40, innerWidth - menu.offsetWidth);
  menu.style.top = fit(box.y + box.height / 2 - 40, innerHeight - menu.offsetHeight);
}
