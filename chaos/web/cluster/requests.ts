// Shows what has become of the clients' requests.
import {html} from 'chaos/web/shared/dom';
import {seconds} from './units';

export const MARKS = {ok: '✓', refused: '✕', unknown: '?', open: '…'};
export type Fate = keyof typeof MARKS;

export interface Reply {
  fate: Fate;
  words: string;
  /** The server's error message. */
  reason?: string;
  /** The server has recently served some requests, as a read-only replica does. */
  servesSome?: boolean;
  at?: number;
  /** Another client has written since. */
  past?: boolean;
  /** The number of waiting clients, if the server has many. */
  waiting?: number;
}

export function describeCounts(served: number, refused: number, unknown: number): string {
  return `${served} served, ${refused} refused${unknown ? `, ${unknown} unknown` : ''}`;
}

export function drawReply({fate, words, reason, at, past}: Reply): HTMLElement {
  return html('p', {class: `reply ${past ? 'past' : ''}`, title: reason},
    html('b', {class: fate}, MARKS[fate]), ` ${words}`,
    html('time', {}, at === undefined ? '' : seconds(at)));
}
