// Draws a timeline of the responses that each server's clients received.
import {update} from 'chaos/web/cluster/widgets';
import {html, setAttributes, svg} from 'chaos/web/shared/dom';
import type {Operation} from '../wasm/types';
import {fateOf, MARKS} from './clients';
import type {Stage} from './stage';

const ROW_PIXELS = 15;
const MARK_PIXELS = 9;

export class Lanes {
  private names = html('div');
  private marks = svg('g');
  private bands = svg('g');
  private cursor = svg('line', {y2: '100%'});
  private canvas = svg('svg', {}, this.bands, this.marks, this.cursor);
  readonly element =
    html('div', {'class': 'lanes', 'aria-hidden': 'true'}, this.names, this.canvas);

  show({run, operations, moments}: Stage, begin: number, now: number): void {
    const {nodes, clients, duration} = run.summary;
    const percent = (ms: number) => `${100 * ms / (duration - begin)}%`;
    const labels = nodes.map((name, i) => `${clients.includes(i) ? 'client' : 'none'} at ${name}`);
    update(this.names, labels, () => labels.map((label) => html('div', {}, label)));
    setAttributes(this.canvas, {height: nodes.length * ROW_PIXELS});
    setAttributes(this.cursor, {x1: percent(now - begin), x2: percent(now - begin)});

    const edges = moments.filter(({troubled}, i) => troubled !== !!moments[i - 1]?.troubled)
      .map(({at}) => at).filter((at) => at <= now);
    this.bands.replaceChildren(...edges.flatMap((at, i) => i % 2 ? [] : [svg('rect',
      {x: percent(at - begin), width: percent((edges[i + 1] ?? now) - at), height: '100%'})]));

    // If several operations fall on one mark, an unsuccessful one takes precedence.
    const room = (duration - begin) * MARK_PIXELS / (this.canvas.clientWidth || 1);
    const cells = new Map<number, Operation>();
    for (const operation of operations) {
      const cell = Math.round(operation.ended / room) * nodes.length + operation.node;
      if (operation.ended <= now && (!cells.has(cell) || fateOf(operation) !== 'ok'))
        cells.set(cell, operation);
    }
    const marks = [...cells.values()].map((operation) => ({class: fateOf(operation),
      x: percent(Math.round(operation.ended / room) * room - begin),
      y: (operation.node + 0.75) * ROW_PIXELS}));
    update(this.marks, marks, () => marks.map((mark) => svg('text', mark, MARKS[mark.class])));
  }
}
