// Computes which nodes can reach each other.
import type {Cable, Link, View} from './view';

export function has(links: readonly Link[], [from, to]: Link): boolean {
  return links.some((link) => link[0] === from && link[1] === to);
}

export function bothWays([a, b]: Cable): Link[] {
  return [[a, b], [b, a]];
}

export function touches(links: readonly Link[], cable: Cable): boolean {
  return bothWays(cable).some((link) => has(links, link));
}

export function without(links: readonly Link[], others: readonly Link[]): Link[] {
  return links.filter((link) => !has(others, link));
}

export function pairs(names: string[]): Cable[] {
  return names.flatMap((a, i) => names.slice(i + 1).map((b): Cable => [a, b]));
}

export function members(view: View): string[] {
  return view.servers.filter((server) => server.look !== 'client').map((server) => server.name);
}

/** Returns a server's links to other members. Like `severctl isolate`, it skips clients. */
export function linksOf(view: View, name: string): Link[] {
  return members(view).flatMap((other) => other === name ? [] : bothWays([name, other]));
}

export function isIsolated(view: View, name: string): boolean {
  const links = linksOf(view, name);
  return links.length > 0 && without(links, view.cuts).length === 0;
}

/** Returns the groups connected by uncut cables, each in the order of `names`. */
export function sides(names: string[], cuts: Link[]): string[][] {
  let groups: string[][] = [];
  for (const name of names) {
    const near = groups.filter((group) => group.some((other) => !touches(cuts, [name, other])));
    groups = [...groups.filter((group) => !near.includes(group)), [...near.flat(), name]];
  }
  return groups.map((group) => names.filter((name) => group.includes(name)));
}
