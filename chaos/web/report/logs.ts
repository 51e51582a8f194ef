// Shows the merged log, which follows the selected time. Only the rows near that time are in the
// document, so that long logs stay fast.
import {type Entry, readEntries, ROUNDING} from 'chaos/web/report/entries';
import type {View} from 'chaos/web/report/view';
import {html} from 'chaos/web/shared/dom';

const ROWS = 100; // on each side of the selected time

function button(name: string, act: () => void): HTMLElement {
  const element = html('button', {type: 'button'}, name);
  element.addEventListener('click', act);
  return element;
}

function formatTime({at, kind}: Entry): string {
  return at === Infinity ? '' : at > 0 || kind === 'event' ? `${at.toFixed(2)} s` : 'before';
}

/** A row shows only the start of a long line, so the message of a JSON line is repeated there. */
function findMessage(text: string): string {
  return /^\{.*?"(?:msg|message)": ?"((?:[^"\\]|\\.)*)"/.exec(text)?.[1].concat(' ') ?? '';
}

export class Logs {
  private readonly entries = readEntries();
  private readonly filter = html('input', {
    type: 'search', placeholder: 'Filter the log', 'aria-label': 'Filter the log',
  });
  private readonly source = html('select', {'aria-label': 'Source'},
    html('option', {value: ''}, 'All sources'),
    ...[...new Set(this.entries.map(({source}) => source))].sort()
      .map((name) => html('option', {}, name)));
  private readonly nearest = html('div', {class: 'nearest'});
  private readonly rows = html('div', {class: 'rows', tabindex: 0});
  readonly element = html('aside', {class: 'merged', 'aria-label': 'Merged log'},
    html('header', {}, this.filter, this.source), this.nearest, this.rows);
  private matches = this.entries;

  constructor(private readonly view: View) {
    const suspects = this.entries.filter(({isSuspected}) => isSuspected);
    if (suspects.length) {
      this.nearest.before(html('div', {class: 'suspects'}, 'Faults near the failure',
        ...suspects.map((entry) => this.row(entry))));
    }
    this.element.addEventListener('input', () => {
      const words = this.filter.value.toLowerCase(), chosen = this.source.value;
      this.matches = this.entries.filter(({source, text}) =>
        (!chosen || source === chosen) && text.toLowerCase().includes(words));
      this.follow();
    });
    view.watch(() => this.follow());
  }

  /** Returns the index of the first match after the selected time. */
  private get next(): number {
    const index = this.matches.findIndex(({at}) => at > this.view.at + ROUNDING);
    return index < 0 ? this.matches.length : index;
  }

  private follow(): void {
    const distance = ({at}: Entry) => Math.abs(at - this.view.at);
    let error: Entry | undefined;
    for (const entry of this.matches)
      if (entry.kind === 'error' && entry.at > 0 && (!error || distance(entry) < distance(error)))
        error = entry;
    this.nearest.replaceChildren(...error ? ['Nearest severe error', this.row(error)] : []);
    this.show(this.next);
  }

  private row(entry: Entry): HTMLElement {
    const time = button(formatTime(entry), () => {
      this.view.reveal(entry.at);
      if (this.matches.includes(entry)) this.show(this.matches.indexOf(entry));
      this.rows.focus({preventScroll: true});
    });
    const text = html('span', {}, html('b', {}, findMessage(entry.text)), entry.text);
    text.addEventListener('click', () => text.classList.add('whole'));
    return html('div', {class: `entry ${entry.kind}`}, time, html('b', {}, entry.source), text);
  }

  /** Shows the matches around an index, and scrolls to it. */
  private show(index: number): void {
    const {matches, next} = this;
    const begin = Math.max(index - ROWS, 0), end = Math.min(index + ROWS, matches.length);
    const rows = matches.slice(begin, end).map((entry) => this.row(entry));
    if (next >= begin && next <= end) {
      rows.splice(next - begin, 0, html('div', {class: 'selected'},
        matches.length ? `Selected time: ${this.view.at.toFixed(2)} s` : 'No line matches.'));
    }
    this.rows.replaceChildren(begin > 0 ? button('Earlier lines', () => this.show(begin)) : '',
      ...rows, end < matches.length ? button('Later lines', () => this.show(end)) : '');
    this.rows.scrollTop = rows[index - begin].offsetTop - 0.6 * this.rows.clientHeight;
  }
}
