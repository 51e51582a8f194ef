// Makes the HTML report interactive. The report is readable without this script, so the script
// creates its own elements.
import {plotCharts} from 'chaos/web/report/charts';
import {Logs} from 'chaos/web/report/logs';
import {Moment} from 'chaos/web/report/moment';
import {followView} from 'chaos/web/report/pictures';
import {View} from 'chaos/web/report/view';
import {all, html, one} from 'chaos/web/shared/dom';

/** Creates zoom buttons for keyboard and touch users, who cannot drag across a chart. */
function zoomButtons(view: View): HTMLElement {
  const button = (name: string, factor: number) => {
    const element = html('button', {type: 'button'}, name);
    element.addEventListener('click', () => view.zoom(view.at, view.length * factor));
    return element;
  };
  return html('p', {class: 'zoom legend'},
    button('Zoom in', 1 / 2), button('Zoom out', 2), button('Whole run', Infinity),
    'Drag across a chart to zoom. Click a chart or move the slider to select a time.');
}

/** Returns the time of a failure's last operation, or else the middle of the first fault. */
function firstMoment(view: View): number {
  const shown = all('.operation').pop();
  if (shown) return Number(shown.dataset.at);
  const [begin, end] = view.faults[0] ?? [0, 0];
  return (begin + end) / 2;
}

function main(): void {
  const pictures = all<SVGSVGElement>('svg.time');
  if (pictures.length === 0) return;
  const view = new View(pictures[0]);
  const section = pictures[0].closest('section');
  section?.before(one('h2', section), new Moment(view).element, zoomButtons(view));
  pictures[pictures.length - 1].after(new Logs(view).element);
  plotCharts(view);
  for (const picture of all<SVGSVGElement>('svg.time')) followView(picture, view);
  view.move(firstMoment(view));
}

main();
