// Zooms SVG timelines with the view. Their content is positioned in percent of the width, so
// zooming places them in a wider, clipped element. Text and outlines keep their size.
import {LEFT, type View, WIDE} from 'chaos/web/report/view';
import {all, setAttributes, svg} from 'chaos/web/shared/dom';

export function followView(picture: SVGSVGElement, view: View): void {
  const bottom = Number(picture.dataset.bottom);
  const content = svg('svg', {}, ...all(':scope > :not(title, .axis, .names)', picture));
  const cursor = svg('line', {class: 'cursor', y2: bottom});
  const place = (at: number) => LEFT + WIDE * (at - view.range[0]) / view.length;
  picture.append(svg('svg', {x: `${LEFT}%`, width: `${WIDE}%`}, content), cursor);

  view.watch(() => {
    const width = 100 * view.magnification * 100 / WIDE;
    const hidden = LEFT + WIDE * view.range[0] / view.duration;
    setAttributes(content, {x: `${-width * hidden / 100}%`, width: `${width}%`});
    setAttributes(cursor, {x1: `${place(view.at)}%`, x2: `${place(view.at)}%`});
    picture.querySelector('.axis')?.replaceChildren(...view.ticks().map(({v, label}) =>
      svg('text', {x: `${place(v)}%`, y: bottom + 15, 'text-anchor': place(v) > 96 && 'end'},
        label)));
  });
  picture.addEventListener('click', (event) => view.move(view.timeAt(event, picture)));
}
