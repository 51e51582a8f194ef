// Shows the last lines that each node had logged at the selected time.
import type {View} from 'chaos/web/report/view';
import {all, html} from 'chaos/web/shared/dom';

const LINES = 4;

function linesAt(pieces: HTMLElement[], at: number): string {
  const past = pieces.filter((piece) => Number(piece.dataset.at) <= at);
  const text = past.slice(-LINES).map((piece) => piece.textContent).join('');
  return text.split('\n').slice(-LINES - 1).join('\n');
}

export class Logs {
  readonly element = html('div', {class: 'said'},
    html('p', {class: 'legend'}, 'Node logs at the selected time'));
  private readonly nodes = all('.log')
    .map((log) => ({name: log.dataset.node, pieces: all('span[data-at]', log), lines: html('pre')}))
    .filter((node) => node.pieces.length > 0);

  constructor(view: View) {
    for (const {name, lines} of this.nodes)
      this.element.append(html('figure', {}, html('figcaption', {}, name ?? ''), lines));
    view.watch(() => this.show(view.at));
  }

  private show(at: number): void {
    for (const {pieces, lines} of this.nodes) {
      lines.textContent = linesAt(pieces, at);
      lines.scrollTop = lines.scrollHeight;
    }
  }
}
