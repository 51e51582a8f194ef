// Draws a timeline of the responses that each server's clients received.
import {html, setAttributes, svg} from 'chaos/web/shared/dom';
import {type Fate, MARKS} from './requests';
import {update} from './widgets';

const ROW_PIXELS = 15;
const MARK_PIXELS = 9;

/** All times are in milliseconds. Nothing after `now` is drawn. */
export interface Timeline {
  labels: string[];
  begin: number;
  end: number;
  now: number;
  /** A band covers the times at which a fault is active. */
  moments: {at: number; troubled: boolean}[];
  responses: {at: number; lane: number; fate: Fate}[];
}

export class Lanes {
  private names = html('div');
  private marks = svg('g');
  private bands = svg('g');
  private cursor = svg('line', {y2: '100%'});
  private canvas = svg('svg', {}, this.bands, this.marks, this.cursor);
  readonly element =
    html('div', {'class': 'lanes', 'aria-hidden': 'true'}, this.names, this.canvas);

  show({labels, begin, end, now, moments, responses}: Timeline): void {
    const percent = (ms: number) => `${100 * ms / (end - begin)}%`;
    update(this.names, labels, () => labels.map((label) => html('div', {}, label)));
    setAttributes(this.canvas, {height: labels.length * ROW_PIXELS});
    setAttributes(this.cursor, {x1: percent(now - begin), x2: percent(now - begin)});

    const edges = moments.filter(({troubled}, i) => troubled !== !!moments[i - 1]?.troubled)
      .map(({at}) => at).filter((at) => at <= now);
    this.bands.replaceChildren(...edges.flatMap((at, i) => i % 2 ? [] : [svg('rect',
      {x: percent(at - begin), width: percent((edges[i + 1] ?? now) - at), height: '100%'})]));

    // If several responses fall on one mark, an unsuccessful one takes precedence.
    const room = (end - begin) * MARK_PIXELS / (this.canvas.clientWidth || 1);
    const cells = new Map<number, Timeline['responses'][number]>();
    for (const response of responses) {
      const cell = Math.round(response.at / room) * labels.length + response.lane;
      if (response.at <= now && (!cells.has(cell) || response.fate !== 'ok'))
        cells.set(cell, response);
    }
    const marks = [...cells.values()].map(({at, lane, fate}) => ({class: fate,
      x: percent(Math.round(at / room) * room - begin), y: (lane + 0.75) * ROW_PIXELS}));
    update(this.marks, marks, () => marks.map((mark) => svg('text', mark, MARKS[mark.class])));
  }
}
