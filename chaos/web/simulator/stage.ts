// Shows one store on the page, with its picture, its timeline and its verdict.
import {Lanes, type Timeline} from 'chaos/web/cluster/lanes';
import {Picture} from 'chaos/web/cluster/picture';
import {headline} from 'chaos/web/cluster/verdict';
import {reducedMotion, setText, update} from 'chaos/web/cluster/widgets';
import {html} from 'chaos/web/shared/dom';
import type {Run} from '../wasm/engine';
import type {Finding, Operation} from '../wasm/types';
import {drawDetails} from './card';
import {fateOf, tally} from './clients';
import {FREE_PLAY} from './lessons';
import {exactDots, stretchedDots} from './messages';
import type {Player} from './player';
import {simulatorSource} from './source';
import {type Moment, momentsOf} from './events';
import {drawFindings} from './verdict';
import {type SimulatedServer, viewOf} from './view';

/** How long a message is seen, in real time. */
const CROSSING_MS = 700;
/** Up to this speed there is time to read what messages say. */
const READABLE_SPEED = 0.02;
const MOTTOS = {raftkv: 'needs a quorum', apkv: 'always responds'};

export class Stage {
  readonly element: HTMLElement;
  readonly verdict = html('div');
  operations: Operation[] = [];
  moments: Moment[] = [];
  findings: Finding[] = [];

  private recorded?: Run;
  private responses: Timeline['responses'] = [];
  private title = html('h2');
  private pill = html('span', {role: 'status'});
  private lanes = new Lanes();
  private picture: Picture<SimulatedServer>;

  constructor(private player: Player, private index: number) {
    this.picture = new Picture(simulatorSource(player), drawDetails);
    this.element = html('section', {class: 'stage'},
      html('div', {class: 'row'}, this.title, this.pill), this.picture.element, this.lanes.element);
  }

  get run(): Run {
    return this.player.runs[this.index];
  }

  show(): void {
    const {run, player: {now, begin, scene}} = this;
    if (run !== this.recorded) this.record();
    const view = viewOf(run, now);
    if (scene.lesson === FREE_PLAY && scene.moves.length === 0 && view.servers.length === 3)
      view.suggested = (view.servers.find(({look}) => look === 'leader') ?? view.servers[0]).name;
    this.picture.show(view);
    const {nodes, clients, duration} = run.summary;
    this.lanes.show({begin, end: duration, now, moments: this.moments, responses: this.responses,
      labels: nodes.map((name, i) => `${clients.includes(i) ? 'client' : 'none'} at ${name}`)});
    this.judge();
  }

  fly(): void {
    const {now, exact, speed} = this.player;
    this.picture.fly(exact ? exactDots(this.run, now) : reducedMotion.matches ? []
      : stretchedDots(this.run, now, CROSSING_MS * Math.min(speed, 1), speed <= READABLE_SPEED));
  }

  private record(): void {
    const run = this.recorded = this.run;
    const {system, begin, end} = run.summary;
    this.operations = run.operations(begin, end);
    this.responses = this.operations.map(
      (operation) => ({at: operation.ended, lane: operation.node, fate: fateOf(operation)}));
    this.moments = momentsOf(run);
    this.title.replaceChildren(`${system} `,
      html('span', {}, run.args.includes('--bug') ? 'with a bug' : MOTTOS[system]));
  }

  private judge(): void {
    const {run, player: {now, end, runs}} = this;
    const over = now >= end;
    const at = over ? run.summary.end : now;
    this.findings = run.verdict(at);
    const [verdict, words] = headline(this.findings, over);
    this.pill.className = `pill ${verdict}`;
    setText(this.pill, words);
    const counts = `Requests: ${tally(this.operations.filter(({ended}) => ended <= at))}.`;
    update(this.verdict, [this.findings, counts, over], () => [
      ...runs.length > 1 ? [html('h3', {}, run.summary.system)] : [],
      ...drawFindings(run, this.findings, over), html('p', {class: 'quiet'}, counts)]);
  }
}
