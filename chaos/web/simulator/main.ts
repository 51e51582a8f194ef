// Starts the simulator page. The controls change the player, and each change requests one frame
// that draws its state. Nothing runs while the player is paused.
import {isMenuOpen} from 'chaos/web/cluster/menu';
import {notify, reducedMotion} from 'chaos/web/cluster/widgets';
import {one} from 'chaos/web/shared/dom';
import {Engine, type Run} from '../wasm/engine';
import {parseAddress} from './address';
import {connectControls, showControls, showStory} from './controls';
import {showGuide} from './guide';
import {Player} from './player';
import {connectSettings, showSettings} from './settings';
import {copyOnClick, showTerminal, writeAddress} from './share';
import {Stage} from './stage';

/** The interval between updates of the text and verdicts. Messages move in every frame. */
const WORDS_MS = 100;
/** A longer gap between frames means that the page was hidden. */
const FRAME_MAX_MS = 250;
/** Browsers limit how often a page may change its address. */
const ADDRESS_MS = 350;

let player: Player;
let stages: Stage[] = [];
let shownRuns: Run[] = [];
let frame: number | undefined;
let lastFrame: number | undefined;
let wordsDue = 0;
let addressTimer: number | undefined;

function showRuns(): void {
  shownRuns = player.runs;
  if (stages.length !== shownRuns.length) {
    stages = shownRuns.map((_, i) => new Stage(player, i));
    one('#stages').replaceChildren(...stages.map((stage) => stage.element));
    one('#verdicts').replaceChildren(...stages.map((stage) => stage.verdict));
  }
  one('main').hidden = false;
  showSettings(player);
  showTerminal(player);
  writeAddress(player);
  wordsDue = 0;
}

function showWords(): void {
  const began = performance.now();
  for (const stage of stages) stage.show();
  showControls(player);
  showGuide(player, stages);
  showStory(player, stages);
  // Slow devices update the text less often.
  wordsDue = began + Math.max(WORDS_MS, 4 * (performance.now() - began));
  addressTimer ??= window.setTimeout(() => {
    addressTimer = undefined;
    writeAddress(player);
  }, ADDRESS_MS);
}

function draw(time: number): void {
  frame = undefined;
  if (player.running)
    player.advance(isMenuOpen() ? 0 : Math.min(time - (lastFrame ?? time), FRAME_MAX_MS));
  lastFrame = player.running ? time : undefined;
  if (shownRuns !== player.runs) showRuns();
  if (!player.running || time >= wordsDue) showWords();
  for (const stage of stages) stage.fly();
}

function requestFrame(): void {
  frame ??= requestAnimationFrame(draw);
}

function openAddress(hash: string): void {
  const {scene, at} = parseAddress(hash, player.engine.bugs);
  player.load(scene, at ?? 0);
  player.guess = undefined;
  player.setRunning(at === undefined && !player.asks && !reducedMotion.matches);
}

function follow(hash: string): void {
  try {
    openAddress(hash);
    notify();
  } catch (error) {
    if (player.runs.length === 0) openAddress('');
    notify(`This URL can’t be opened: ${(error as Error).message}.`);
  }
}

async function start(): Promise<void> {
  player = new Player(await Engine.fromPage(), requestFrame);
  connectControls(player);
  connectSettings(player);
  copyOnClick(one('#copy-link'), () => {
    writeAddress(player);
    return location.href;
  });
  addEventListener('hashchange', ({newURL}) => follow(new URL(newURL).hash));
  addEventListener('resize', requestFrame);
  follow(location.hash);
}

start().catch((error) => notify(`The simulator failed to start in this browser: ${error}`));
