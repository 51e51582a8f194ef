// Holds the state of the page: a scene, its runs and the selected time. Each run is recorded in
// full, so any time can be shown. A move replays the scene with one more step, and the seed keeps
// everything before that step the same.
import {notify} from 'chaos/web/cluster/widgets';
import type {Engine, Run, Stride} from '../wasm/engine';
import {FREE_PLAY} from './lessons';
import {play, type Scene, sceneOf, secondsMax} from './scene';

/** A run is extended to this many seconds after a move, so that its effect is visible. */
const AFTER_MOVE_S = 5;

export class Player {
  scene = sceneOf(FREE_PLAY);
  runs: Run[] = [];
  /** Milliseconds since the clients began. */
  now = 0;
  running = false;
  speed = 0.5;
  /** Messages are drawn at their exact times after the user steps to a message. */
  exact = false;
  /** The learner's answer to the lesson's question. */
  guess?: number;

  constructor(readonly engine: Engine, private changed: () => void) {}

  get begin(): number {
    return Math.floor(this.runs[0].summary.begin);
  }

  get end(): number {
    return this.scene.seconds * 1000;
  }

  /** Whether the scene has a question, which waits for a guess. */
  get asks(): boolean {
    return this.scene.lesson !== FREE_PLAY || this.runs[0].args.includes('--bug');
  }

  /** Throws, and changes nothing, when the scene can't be played. */
  load(scene: Scene, at: number): void {
    const runs = play(this.engine, scene);
    for (const run of this.runs) run.free();
    this.scene = scene;
    this.runs = runs;
    this.moveTo(at);
  }

  /** As `load`, but shows an error if the scene can't be played. */
  change(changes: Partial<Scene>, at = this.now): boolean {
    try {
      this.load({...this.scene, ...changes}, at);
      notify();
      return true;
    } catch (error) {
      notify(`That can’t be simulated: ${(error as Error).message}.`);
      return false;
    }
  }

  /** The time that a new move would get. */
  get moveTime(): number {
    return Math.ceil(Math.max(this.now, 0));
  }

  /** Adds moves at the current time, and discards all later ones. */
  act(...texts: string[]): void {
    const {scene, moveTime: at} = this;
    if (at >= secondsMax(scene.lesson) * 1000)
      return notify('This run has reached its maximum length. Go back in time, or start over.');
    const moves = [...scene.moves.filter((move) => move.at <= at),
      ...texts.map((words) => ({at, words}))];
    const wanted = Math.max(scene.seconds, Math.ceil(at / 1000) + AFTER_MOVE_S);
    this.change({moves, seconds: Math.min(wanted, secondsMax(scene.lesson))}, at);
  }

  setRunning(running: boolean): void {
    this.running = running;
    this.exact = false;
    this.moveTo(running && this.now >= this.end && !this.extend() ? 0 : this.now);
  }

  seek(at: number, exact = false): void {
    this.running = false;
    this.exact = exact;
    this.moveTo(at);
  }

  step(forward: boolean, stride: Stride): void {
    this.seek(forward ? Math.min(...this.runs.map((run) => run.next(this.now, stride)))
      : Math.max(...this.runs.map((run) => run.previous(this.now, stride))), stride === 'message');
  }

  advance(realMs: number): void {
    const at = this.now + realMs * this.speed;
    if (at >= this.end && !this.extend()) this.running = false;
    this.moveTo(at);
  }

  /** Extends the run when free play reaches its end. */
  private extend(): boolean {
    const {lesson, seconds} = this.scene;
    return lesson === FREE_PLAY && seconds < secondsMax(lesson) &&
      this.change({seconds: Math.min(2 * seconds, secondsMax(lesson))});
  }

  private moveTo(at: number): void {
    this.now = Math.min(Math.max(at, this.begin), this.end);
    this.changed();
  }
}
