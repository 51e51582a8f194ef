// Listens to severd's events and lists them. An EventSource could not send the token.
import {html, one} from 'chaos/web/shared/dom';
import {stream} from './api';

const CHANGES_SHOWN = 12;

interface Change {
  version?: number;
  by?: string;
  changes?: string[];
}

let listening: AbortController | undefined;
let version: number | undefined;

function show({by, changes}: Change): void {
  if (!changes?.length) return;
  const time = html('time', {class: 'quiet'}, new Date().toTimeString().slice(0, 8));
  // sever also reports what it has not caused, such as the exit of a node.
  const author = by && by !== 'sever' ? `, by ${by}` : '';
  one('#changes').prepend(html('li', {}, time, changes.join('; ') + author));
  one('#changes').children.item(CHANGES_SHOWN)?.remove();
}

/** Resumes the event stream where the last one ended, unless a stream is already open. */
export function listen(changed: () => void): void {
  if (listening) return;
  listening = new AbortController();
  const decoder = new TextDecoder();
  let rest = '';
  const query = version === undefined ? '' : `?since=${version}`;
  stream(`events${query}`, listening.signal, (piece) => {
    const lines = (rest + decoder.decode(piece, {stream: true})).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter((text) => text.startsWith('data: {'))) {
      const change = JSON.parse(line.slice('data: '.length)) as Change;
      version = change.version ?? version;
      show(change);
      changed();
    }
  }).catch(stopListening) // The next snapshot reports the error.
    .finally(() => listening = undefined);
}

export function stopListening(): void {
  listening?.abort();
}
