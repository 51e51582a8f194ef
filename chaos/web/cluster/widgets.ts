// Provides small page elements that can be updated while they are in use.
import {type Attributes, type Child, html, one} from 'chaos/web/shared/dom';

export const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

const shown = new WeakMap<Element, string>();

/** Redraws an element only when `data` has changed, to preserve focus and selection. */
export function update<T>(element: Element, data: T, draw: (data: T) => Child[]): void {
  const key = JSON.stringify(data);
  if (shown.get(element) === key) return;
  shown.set(element, key);
  element.replaceChildren(...draw(data));
}

export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

export function button(label: string, act: () => void, attributes: Attributes = {}): HTMLElement {
  const element = html('button', {type: 'button', ...attributes}, label);
  element.addEventListener('click', act);
  return element;
}

/** Shows an error until the user closes it or `notify()` is called without an argument. */
export function notify(problem?: unknown): void {
  const text = problem instanceof Error ? problem.message : problem;
  one('#notice').replaceChildren(
    ...typeof text === 'string' ? [html('span', {}, text), button('Close', () => notify())] : []);
}

export function save(name: string, content: Blob): void {
  const href = URL.createObjectURL(content);
  html('a', {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
