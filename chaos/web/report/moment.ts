// Shows the time slider, with the connectivity and the latest event at the selected time.
import type {View} from 'chaos/web/report/view';
import {all, html, one, setAttributes} from 'chaos/web/shared/dom';

function markOnly(elements: Element[], now: Element | undefined): void {
  for (const element of elements) element.classList.toggle('now', element === now);
}

export class Moment {
  private readonly stages = all('.stage');
  private readonly events = all<HTMLTableRowElement>('tr[data-at]');
  private readonly topology = html('div');
  private readonly output = html('output');
  private readonly slider = html('input', {
    type: 'range', 'aria-label': 'Time in the run, in seconds',
  });
  readonly element = html('div', {class: 'moment'}, this.topology,
    html('label', {}, this.slider, this.output));

  constructor(view: View) {
    this.slider.addEventListener('input', () => view.move(this.slider.valueAsNumber));
    view.watch(() => this.show(view));
  }

  private show({at, range: [begin, end]}: View): void {
    setAttributes(this.slider, {min: begin, max: end, step: 'any'});
    this.slider.valueAsNumber = at;
    const stage = this.stages.filter((stage) => Number(stage.dataset.begin) <= at).pop();
    const event = this.events.filter((event) => Number(event.dataset.at) <= at).pop();
    markOnly(this.stages, stage);
    markOnly(this.events, event);
    this.topology.replaceChildren(stage ? one('svg', stage).cloneNode(true) : '');
    const state = stage?.querySelector('figcaption span')?.textContent;
    this.output.textContent = `${at.toFixed(2)} s` + (state ? `: ${state}` : '') +
      (event ? `. Last event: ${event.cells[1].textContent?.split(': ')[0]}` : '');
  }
}
