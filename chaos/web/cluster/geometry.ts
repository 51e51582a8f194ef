// Computes points and lines, in pixels.

export interface Point {
  x: number;
  y: number;
}
export type Line = readonly [Point, Point];

export function distance(a: Point, b: Point): number {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

export function along([a, b]: Line, part: number): Point {
  return {x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part};
}

/** Shortens a line by `inset` at each end, and shifts it to its right by `aside`. */
export function lane([a, b]: Line, inset: number, aside: number): Line {
  const length = distance(a, b) || 1;
  const [x, y] = [(b.x - a.x) / length, (b.y - a.y) / length];
  return [{x: a.x + x * inset - y * aside, y: a.y + y * inset + x * aside},
    {x: b.x - x * inset - y * aside, y: b.y - y * inset + x * aside}];
}

function separates([a, b]: Line, [c, d]: Line): boolean {
  const isLeft = (p: Point) => (b.x - a.x) * (p.y - a.y) > (b.y - a.y) * (p.x - a.x);
  return isLeft(c) !== isLeft(d);
}

export function cross(a: Line, b: Line): boolean {
  return separates(a, b) && separates(b, a);
}

export function path(points: readonly Point[]): string {
  return points.map(({x, y}, i) => `${i ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`).join('');
}

export function circle(r: number): string {
  return `M${r} 0A${r} ${r} 0 0 0 ${-r} 0A${r} ${r} 0 0 0 ${r} 0`;
}

export function translate({x, y}: Point): string {
  return `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
}
