// Turns pointer events into drags. A very small movement remains a click.
import {distance, type Point} from './geometry';

const CLICK_PIXELS = 7;

export interface Drag {
  move(to: Point): void;
  /** Performs the action when the pointer is released. */
  drop(): void;
  /** Cleans up after a drop or a cancelled drag. */
  end(): void;
}

/** Points are relative to `origin`. Escape cancels a drag. */
export function onDrag(
  area: HTMLElement, origin: Element, begin: (target: Element, from: Point) => Drag,
): void {
  const pointOf = (event: PointerEvent): Point => {
    const box = origin.getBoundingClientRect();
    return {x: event.clientX - box.x, y: event.clientY - box.y};
  };
  area.addEventListener('pointerdown', (down) => {
    if (!down.isPrimary || down.button !== 0) return;
    const from = pointOf(down);
    const listening = new AbortController();
    const {signal} = listening;
    let drag: Drag | undefined;
    const end = () => {
      listening.abort();
      drag?.end();
    };
    addEventListener('pointermove', (event) => {
      if (!event.isPrimary || (!drag && distance(from, pointOf(event)) < CLICK_PIXELS)) return;
      area.setPointerCapture(event.pointerId); // This prevents a click on a server afterwards.
      drag ??= begin(down.target as Element, from);
      drag.move(pointOf(event));
    }, {signal});
    addEventListener('pointerup', () => {
      drag?.drop();
      end();
    }, {signal});
    addEventListener('pointercancel', end, {signal});
    addEventListener('keydown', ({key}) => key === 'Escape' && end(), {signal});
  });
}
