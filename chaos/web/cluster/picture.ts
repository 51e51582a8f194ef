// Draws a cluster as servers on a ring, with links between them and a card beside each. The picture
// keeps no cluster state: a gesture only calls the source, and a link is drawn as cut when the
// source's next view says so. The ring is SVG. The cards are HTML laid out by CSS, so their text
// wraps and never covers a link.
import {type Child, html, setAttributes, svg} from 'chaos/web/shared/dom';
import {along, circle, cross, lane, type Line, path, type Point, translate} from './geometry';
import {type Drag, onDrag} from './gestures';
import {bothWays, has, isIsolated, linksOf, members, sides, touches, without} from './links';
import {cableMenu, openMenu, serverMenu} from './menu';
import {Ring} from './ring';
import {drawCable, drawDot, drawServer, drawSide, drawSuggestion} from './shapes';
import type {Cable, Choices, Dot, Link, Server, Source, View} from './view';
import {update} from './widgets';

const WIDE_PIXELS = 700;

/** Creates a menu button. Only its halo receives clicks, because the drawing gets replaced. */
function opener(heading: string, rows: () => Choices[]): SVGElement {
  const element = svg('g', {'role': 'button', 'tabindex': 0, 'aria-haspopup': 'dialog'},
    svg('path', {class: 'halo'}), svg('g', {class: 'drawing'}));
  element.addEventListener('click', () => openMenu(element, heading, rows()));
  element.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    openMenu(element, heading, rows());
  });
  return element;
}

/** Shifts a centred label sideways, so that the cards beside the ring do not cover it. */
function keepWithin(label: SVGTextElement, width: number): void {
  const x = Number(label.getAttribute('x'));
  const margin = label.getComputedTextLength() / 2 + 4;
  const shift = Math.max(margin, Math.min(x, width - margin)) - x;
  label.setAttribute('transform', `translate(${shift})`);
}

export class Picture<S extends Server> {
  private layers = {
    stalks: svg('path', {class: 'stalks'}), sides: svg('g'), servers: svg('g'), cables: svg('g'),
    suggestion: svg('g', {'class': 'suggestion', 'aria-hidden': 'true'}),
    dots: svg('g', {'aria-hidden': 'true'}), gesture: svg('g', {class: 'gesture'}),
  };
  private canvas = svg('svg', {}, ...Object.values(this.layers));
  private rows = [html('div', {class: 'cards'}), html('div', {class: 'cards'})];
  readonly element = html('div', {class: 'picture'},
    this.rows[0], html('div', {class: 'ring'}, this.canvas), this.rows[1]);

  private view: View<S> = {servers: [], cables: [], cuts: [], faults: []};
  private dots: Dot[] = [];
  private cards: HTMLElement[] = [];
  private ring = new Ring(0, 0, 0, true);
  private places = new Map<string, Point>();
  private dragged?: [string, Point];
  /** The links that the current gesture would cut. */
  private marked: Link[] = [];

  /** `details` draws the part of a server's card below its description. */
  constructor(private source: Source, private details: (server: S) => Child[]) {
    onDrag(this.element, this.canvas, (target, from) => {
      const name = target.closest('.server')?.getAttribute('data-name');
      return name ? this.dragServer(name) : this.drawAcross(from);
    });
    new ResizeObserver(() => requestAnimationFrame(() => this.draw())).observe(this.element);
  }

  show(view: View<S>): void {
    if (JSON.stringify(view) === JSON.stringify(this.view)) return;
    this.view = view;
    update(this.layers.servers, view.servers.map((server) => server.name), (names) => {
      const half = Math.floor(names.length / 2);
      this.cards = names.map((name) => html('div', {'data-name': name}));
      this.rows[0].replaceChildren(...this.cards.slice(0, half));
      this.rows[1].replaceChildren(...this.cards.slice(half).reverse());
      return names.map((name) => opener(name, () => serverMenu(this.view, this.source, name)));
    });
    this.element.classList.toggle('many', view.servers.length > 4);
    update(this.layers.cables, view.cables, (cables) => cables.map((cable) =>
      opener(`Link ${cable.join(' – ')}`, () => cableMenu(this.view, this.source, cable))));
    view.servers.forEach((server, i) => this.fillCard(this.cards[i], server));
    this.draw();
  }

  fly(dots: Dot[]): void {
    this.dots = dots.filter(({link}) => link.every((end) => this.places.has(end)));
    this.layers.dots.replaceChildren(...this.dots.map((dot) =>
      drawDot(dot, along(lane(this.line(dot.link), this.ring.disc + 6, 7), dot.progress))));
  }

  private fillCard(card: HTMLElement, server: S): void {
    card.className = `card ${server.look}`;
    update(card, server, () => [
      html('h3', {}, server.name, ' ', html('span', {class: 'badge'}, server.badge)),
      html('p', {class: 'words'}, server.words), ...this.details(server)]);
  }

  private place(name: string): Point {
    return this.places.get(name) ?? this.ring.centre;
  }

  private line([from, to]: Link): Line {
    return [this.place(from), this.place(to)];
  }

  private draw(): void {
    const {view, layers} = this;
    const wide = this.element.classList.toggle('wide', this.element.clientWidth >= WIDE_PIXELS);
    const box = this.canvas.getBoundingClientRect();
    const ring = this.ring = new Ring(box.width, box.height, view.servers.length, wide);
    this.places = new Map(
      view.servers.map(({name}, i) => [name, ring.place(i, isIsolated(view, name))]));
    if (this.dragged) this.places.set(...this.dragged);
    layers.stalks.setAttribute('d', wide || view.servers.length <= 6 ? this.stalks(box) : '');
    view.servers.forEach((server, i) => this.placeServer(layers.servers.children[i], server));
    view.cables.forEach((cable, i) => this.placeCable(layers.cables.children[i], cable));
    const names = members(view);
    const voters = view.servers.filter(({name, hasNoVote}) => names.includes(name) && !hasNoVote);
    const running = voters.filter(({look}) => look !== 'down' && look !== 'paused');
    const groups = sides(names, view.cuts).map((side) => ({
      places: side.map((name) => this.place(name)),
      voters: voters.filter(({name}) => side.includes(name)).length,
      running: running.filter(({name}) => side.includes(name)).length,
      isDown: view.servers.every(({name, look}) => !side.includes(name) || look === 'down'),
    }));
    update(layers.sides, groups.length > 1 ? groups : [],
      (all) => all.map((side) => drawSide(side, voters.length, ring.centre, ring.disc)));
    for (const label of layers.sides.querySelectorAll('text')) keepWithin(label, box.width);
    update(layers.suggestion, view.suggested && !this.dragged ? [this.place(view.suggested)] : [],
      (places) => places.flatMap((place) => drawSuggestion(place, ring.centre)));
    this.fly(this.dots);
  }

  /** A thin line from each server to the nearest point of its card. */
  private stalks(origin: DOMRect): string {
    const within = (value: number, low: number, size: number) =>
      Math.min(Math.max(value, low + 14), low + size - 14);
    return this.view.servers.map(({name}, i) => {
      const [from, card] = [this.place(name), this.cards[i].getBoundingClientRect()];
      return path([from, {x: within(from.x, card.x - origin.x, card.width),
        y: within(from.y, card.y - origin.y, card.height)}]);
    }).join('');
  }

  private placeServer(element: Element, server: Server): void {
    const {name, look, badge, caption, crowd} = server;
    setAttributes(element, {'class': `server ${look}`, 'data-name': name,
      'aria-label': `Server ${name}: ${badge}`, 'transform': translate(this.place(name))});
    const [halo, drawing] = element.children;
    halo.setAttribute('d', circle(this.ring.disc + 6));
    update(drawing, [look, caption, crowd, this.ring.disc],
      () => drawServer(server, this.ring.disc));
  }

  private placeCable(element: Element, cable: Cable): void {
    const links = bothWays(cable);
    const cut = links.map((link) => has(this.view.cuts, link));
    const notes = this.view.faults.filter((fault) => touches(fault.links, cable))
      .map((fault) => fault.label);
    const state = cut.includes(true) ? 'cut' : notes.length > 0 ? 'faulty' : 'healthy';
    if (cut[0] !== cut[1]) notes.push(`${links[cut.indexOf(true)].join(' → ')} cut`);
    setAttributes(element, {
      'class': `cable ${state} ${touches(this.marked, cable) ? 'marked' : ''}`,
      'aria-label': `Link ${cable.join(' to ')}: ${[state, ...notes].join(', ')}`,
    });
    const [a, b] = cable.map((end) => this.view.servers.findIndex(({name}) => name === end));
    const crossesCentre = this.places.size > 2 && Math.abs(a - b) * 2 === this.places.size;
    const line = lane(this.line(cable), this.ring.disc + 6, 0);
    const [halo, drawing] = element.children;
    halo.setAttribute('d', path([...lane(line, 0, 12), ...lane([line[1], line[0]], 0, 12)]));
    update(drawing,
      {line, cut, label: notes.join(', '), middle: crossesCentre ? 0.35 : 0.5}, drawCable);
  }

  private drawAcross(from: Point): Drag {
    const points = [from];
    return {
      move: (to) => {
        const stroke: Line = [points[points.length - 1], to];
        const crossed = this.view.cables.filter((cable) => cross(this.line(cable), stroke));
        points.push(to);
        this.marked.push(...without(crossed.flatMap(bothWays), this.marked));
        this.layers.gesture.replaceChildren(svg('path', {d: path(points)}));
        this.draw();
      },
      drop: () => this.cutMarked(),
      end: () => this.endGesture(),
    };
  }

  private dragServer(name: string): Drag {
    const [isolated, links] = [isIsolated(this.view, name), linksOf(this.view, name)];
    const {x, y} = this.ring.centre;
    this.layers.gesture.append(svg('circle', {cx: x, cy: y, r: this.ring.border(isolated)}));
    return {
      move: (to) => {
        this.dragged = [name, to];
        this.marked = this.ring.isOutside(to, isolated) ? links : [];
        this.draw();
      },
      drop: () => isolated && this.marked.length === 0 ? this.source.mend(links) : this.cutMarked(),
      end: () => this.endGesture(),
    };
  }

  private cutMarked(): void {
    const links = without(this.marked, this.view.cuts);
    if (links.length > 0) this.source.cut(links);
  }

  private endGesture(): void {
    this.dragged = undefined;
    this.marked = [];
    this.layers.gesture.replaceChildren();
    this.draw();
  }
}
