/* Shows the end of one node's log. It keeps those of all nodes, which a run that has ended no
 * longer serves. */
import {setText, update} from 'chaos/web/cluster/widgets';
import {html, one} from 'chaos/web/shared/dom';
import {get} from './api';
import type {RunNode} from './run';

const choice = one<HTMLSelectElement>('#logs select');
const texts = new Map<string, string>();
let isFetching = false;
let hasChosen = false;

/** The log follows new lines, unless the user has scrolled up or selected some of its text. */
function draw(isNew: boolean): void {
  const log = one('#log');
  const selection = getSelection();
  const isBeingRead = log.scrollTop + log.clientHeight < log.scrollHeight - 20 ||
    (selection?.isCollapsed === false && log.contains(selection.anchorNode));
  if (isBeingRead && !isNew) return;
  setText(log, texts.get(choice.value)?.trimEnd() ?? '');
  log.scrollTop = log.scrollHeight;
}

export function chooseLog(name: string): void {
  hasChosen = true;
  choice.value = name;
  draw(true);
}

/** A browser opens few connections to one host, so the logs are fetched one after another. */
export async function fetchLogs(names: string[]): Promise<void> {
  if (isFetching) return;
  isFetching = true;
  for (const name of names) {
    const log = await get<{text: string}>(`logs/${name}`).catch(() => undefined);
    if (log) texts.set(name, log.text); // After an error, the previous text stays.
  }
  isFetching = false;
  draw(false);
}

/** Until the user chooses a node, the log is that of a node which has exited by itself. */
export function showLogs(nodes: RunNode[]): void {
  one('#logs').hidden = nodes.length === 0;
  update(choice, nodes.map(({name}) => name),
    (names) => names.map((name) => html('option', {}, name)));
  const exited = nodes.filter(({exit}) => exit).map(({name}) => name);
  if (hasChosen || exited.length === 0 || exited.includes(choice.value)) return;
  choice.value = exited[0];
  draw(true);
}

choice.onchange = () => chooseLog(choice.value);
