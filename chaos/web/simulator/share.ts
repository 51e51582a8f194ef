// Exports a scene as a link, as terminal commands or as a history.
import {button, notify, save} from 'chaos/web/cluster/widgets';
import {type Child, html, one} from 'chaos/web/shared/dom';
import type {Run} from '../wasm/engine';
import {terminal} from '../wasm/terminal';
import {formatAddress} from './address';
import type {Player} from './player';

const COPIED_MS = 1500;

/** Updates the URL. It includes the current time only if the scene is paused. */
export function writeAddress({scene, running, now}: Player): void {
  const hash = formatAddress(scene, running || now === 0 ? undefined : now);
  if (hash !== location.hash) history.replaceState(null, '', hash);
}

export function copyOnClick(element: HTMLElement, text: () => string): HTMLElement {
  const label = element.textContent;
  element.onclick = async () => {
    try {
      await navigator.clipboard.writeText(text());
      element.textContent = 'Copied';
      setTimeout(() => element.textContent = label, COPIED_MS);
    } catch {
      notify('The browser blocked the clipboard. Select the text or the URL and copy it yourself.');
    }
  };
  return element;
}

function drawCommands(run: Run): Child[] {
  const commands = terminal(run.experiment, run.args);
  const simulated = `${commands.file}\n${commands.sim}\n`;
  return [
    html('p', {}, `These commands reproduce this run of ${run.summary.system} exactly:`),
    html('pre', {}, simulated),
    html('div', {class: 'row'}, copyOnClick(html('button', {}, 'Copy'), () => simulated),
      button('Save this page’s history', () => save('history.jsonl', new Blob([run.history()])))),
    html('p', {}, 'This command uses real processes, so the timing and the leader may differ:'),
    html('pre', {}, commands.run),
    html('p', {class: 'quiet'}, `Both are stricter than this page: a run does not pass if one of
      its faults had no effect.`),
  ];
}

export function showTerminal({runs}: Player): void {
  one('#terminal div').replaceChildren(...runs.flatMap(drawCommands));
}
