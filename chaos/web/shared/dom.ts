// Creates and finds elements. A string always becomes text, never markup.

/** `true` sets an attribute without a value; `false` and `undefined` remove it. */
export type Attributes = Record<string, string | number | boolean | undefined>;
export type Child = Node | string;

export function setAttributes(element: Element, attributes: Attributes): void {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === false || value === undefined) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? '' : String(value));
  }
}

function fill<E extends Element>(element: E, attributes: Attributes, children: Child[]): E {
  setAttributes(element, attributes);
  element.append(...children);
  return element;
}

export function html<Name extends keyof HTMLElementTagNameMap>(
  name: Name, attributes: Attributes = {}, ...children: Child[]
): HTMLElementTagNameMap[Name] {
  return fill(document.createElement(name), attributes, children);
}

export function svg<Name extends keyof SVGElementTagNameMap>(
  name: Name, attributes: Attributes = {}, ...children: Child[]
): SVGElementTagNameMap[Name] {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);
}

export function all<E extends Element = HTMLElement>(
  selector: string, parent: ParentNode = document,
): E[] {
  return [...parent.querySelectorAll<E>(selector)];
}

/** The first match; throws if there is none. */
export function one<E extends Element = HTMLElement>(
  selector: string, parent: ParentNode = document,
): E {
  const element = parent.querySelector<E>(selector);
  if (!element) throw new Error(`the page has no ${selector}`);
  return element;
}

/** Returns the current value of a colour in colours.css, for drawing on a canvas. */
export function colour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}
