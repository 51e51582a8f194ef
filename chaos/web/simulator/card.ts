// Draws the lower part of a server's card, which shows its log, its data and its client.
import {drawReply} from 'chaos/web/cluster/requests';
import {offset} from 'chaos/web/cluster/units';
import {type Child, html, svg} from 'chaos/web/shared/dom';
import {logLength, type SimulatedServer} from './view';

const CELLS_MIN = 32;
const CELLS_MAX = 48;
const TERM_COLOURS = 4;

/** A cell is one entry, or several once the longest log has outgrown the strip. */
function drawLog({node, longest}: SimulatedServer): SVGElement {
  const perCell = Math.max(1, Math.ceil(longest / CELLS_MAX));
  const width = 100 / Math.max(CELLS_MIN / perCell, Math.ceil(longest / perCell));
  const length = logLength(node);
  const termOf = (entry: number) => node.log.find(({count}) => (entry -= count) <= 0)?.term ?? 0;
  const covered = Math.floor(node.snapshot / perCell);
  return svg('svg', {'class': 'log', 'aria-hidden': 'true'},
    ...covered ? [svg('rect', {class: 'snapshot', width: `${(covered - 0.25) * width}%`,
      height: '100%', rx: 1}, svg('title', {}, `a snapshot of ${node.snapshot} entries`))] : [],
    ...Array.from({length: Math.ceil(length / perCell) - covered}, (_, i) => {
      const cell = covered + i;
      const entry = Math.min((cell + 1) * perCell, length);
      return svg('rect', {
        class: `term-${termOf(entry) % TERM_COLOURS} ${entry > node.commit ? 'pending' : ''}`,
        x: `${cell * width}%`, width: `${0.75 * width}%`, height: '100%', rx: 1,
      }, svg('title', {}, `entry ${entry}, from term ${termOf(entry)}`));
    }));
}

export function drawDetails(server: SimulatedServer): Child[] {
  const {node, reply} = server;
  const values = Object.values(node.values).filter((value) => value !== null);
  const note = (text: string) => html('p', {class: 'quiet'}, text);
  return [
    ...node.role === 'replica' ? []
      : [drawLog(server), note(`log: ${node.commit} of ${logLength(node)} committed`)],
    ...node.snapshot ? [note(`snapshot: up to entry ${node.snapshot}`)] : [],
    ...values.length > 1 ? [note(`accounts: ${values.join(', ')}`)] : [],
    ...node.clock ? [note(`clock ${offset(node.clock)}`)] : [],
    ...reply ? [drawReply(reply)] : [],
  ];
}
