// Makes the HTML report interactive. The report is readable without this script, so the script
// creates its own elements.
import {plotCharts} from 'chaos/web/report/charts';
import {placeLabels} from 'chaos/web/report/labels';
import {Logs} from 'chaos/web/report/logs';
import {Moment} from 'chaos/web/report/moment';
import {followView} from 'chaos/web/report/pictures';
import {View} from 'chaos/web/report/view';
import {all, html, one} from 'chaos/web/shared/dom';

const READABLE_BARS = 8; // in one lane

/** Creates zoom buttons for keyboard and touch users, who cannot drag across a chart. */
function zoomButtons(view: View): HTMLElement {
  const button = (name: string, factor: number) => {
    const element = html('button', {type: 'button'}, name);
    element.addEventListener('click', () => view.zoom(view.at, view.length * factor));
    return element;
  };
  return html('p', {class: 'zoom legend'},
    button('Zoom in', 1 / 2), button('Zoom out', 2), button('Whole run', Infinity),
    'Click to select a time. Drag across a chart to zoom.');
}

/** Selects the failure, or else the middle of the first fault. A crowded run is zoomed in on it. */
function showFailure(view: View, failedAt: number | undefined): void {
  const [begin, end] = view.faults[0] ?? [0, 0];
  const bars = Math.max(...all('.lane').map((lane) => all('.fault', lane).length), 1);
  view.at = failedAt ?? (begin + end) / 2;
  const reach = all('.operation').map(({dataset}) => Math.abs(view.at - Number(dataset.end)));
  const seconds = Math.max(view.duration * READABLE_BARS / bars, 2.2 * Math.max(...reach));
  view.zoom(view.at, failedAt === undefined ? view.duration : seconds);
}

function main(): void {
  const timeline = document.querySelector('.timeline');
  if (!timeline) return;
  const view = new View(one<SVGSVGElement>('svg', timeline));
  const failedAt = all('.failure').map(({dataset}) => Number(dataset.at)).pop();
  document.body.classList.add('with-log');
  timeline.before(new Moment(view, zoomButtons(view)).element);
  for (const picture of all<SVGSVGElement>('section > svg.time')) followView(picture, view);
  placeLabels(view);
  // The log and the charts measure the page. They come last, so that it is laid out only once.
  (document.querySelector('.proof') ?? timeline).after(new Logs(view).element);
  showFailure(view, failedAt);
  plotCharts(view);
}

main();
