// Merges the report's logs, events, disk operations and counterexample in the order of time.
import {all, one} from 'chaos/web/shared/dom';

export interface Entry {
  /** This is 0 before the workload, and Infinity after it or if no time was recorded. */
  at: number;
  source: string;
  text: string;
  kind: 'line' | 'error' | 'event' | 'evidence';
  isSuspected?: boolean;
}

export const ROUNDING = 0.0005; // The times of entries are rounded to milliseconds.
const STAMP = /^ *(before|after|\S+ s) {2}/;
/** Plain "error" is left out, because a healthy server logs it during every fault. */
const SEVERE = [/\b(panic|panicked|fatal|assertion|segmentation fault)\b/i,
  /^[\w.]+(Error|Exception)\b/];

function readLog(log: HTMLElement): Entry[] {
  const source = log.dataset.node ?? '';
  let at = log.querySelector('span') ? 0 : Infinity;
  return [...one('pre', log).childNodes].flatMap((piece) => {
    const isDated = piece instanceof HTMLElement;
    if (isDated) at = Number(piece.dataset.at);
    return (piece.textContent ?? '').split('\n').slice(0, -1).map((line): Entry => {
      const text = isDated ? line.replace(STAMP, '') : line;
      return {at, source, text, kind: SEVERE.some((word) => word.test(text)) ? 'error' : 'line'};
    });
  });
}

/** The operations that a power loss has taken stand out like events. */
function readLoss(loss: HTMLElement): Entry[] {
  return all<HTMLTableRowElement>('tr', loss).map(({dataset, cells, className}): Entry => ({
    at: Number(dataset.time), source: `${loss.dataset.node ?? ''} disk`,
    text: `${cells[1].textContent ?? ''}: ${cells[2].textContent ?? ''}`,
    kind: className === 'taken' ? 'event' : 'line',
  }));
}

export function readEntries(): Entry[] {
  const events = all<HTMLTableRowElement>('.events tr').map((row): Entry => ({
    at: Number(row.dataset.at), source: 'Sever', text: row.cells[1].textContent ?? '',
    kind: 'role' in row.dataset ? 'line' : 'event', isSuspected: 'suspected' in row.dataset,
  }));
  const evidence = all('.operation').map((operation): Entry => ({
    at: Number(operation.dataset.end), source: 'Sever',
    text: operation.firstChild?.textContent ?? '', kind: 'evidence',
  }));
  return [...events, ...all('.log').flatMap(readLog), ...all('.loss').flatMap(readLoss),
    ...evidence]
    .sort((a, b) => a.at === b.at ? 0 : a.at - b.at);
}
