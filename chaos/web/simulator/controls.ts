// Provides the playback controls, and the event log that links back to each event.
import {seconds} from 'chaos/web/cluster/units';
import {button, setText, update} from 'chaos/web/cluster/widgets';
import {html, one, setAttributes} from 'chaos/web/shared/dom';
import type {Stride} from '../wasm/engine';
import type {Player} from './player';
import {sceneOf} from './scene';
import {repairMoves} from './source';
import type {Stage} from './stage';

const EVENT_LINES = 8;

const slider = one<HTMLInputElement>('#time');

function onKey(event: KeyboardEvent): void {
  const target = event.target as Element;
  if (event.altKey || event.ctrlKey || event.metaKey || event.defaultPrevented) return;
  if (target !== slider && target.closest('input, select, dialog')) return;
  if (event.key === ' ' && target.closest('button, summary')) return;
  const control = {' ': '#run', 'ArrowLeft': '#back', 'ArrowRight': '#next'}[event.key];
  if (!control) return;
  event.preventDefault();
  one(control).click();
}

export function connectControls(player: Player): void {
  const stride = () => one<HTMLSelectElement>('#stride').value as Stride;
  const speed = one<HTMLSelectElement>('#speed');
  speed.value = String(player.speed);
  speed.onchange = () => player.speed = Number(speed.value);
  slider.oninput = () => player.seek(slider.valueAsNumber);
  one('#run').onclick = () => player.setRunning(!player.running);
  one('#back').onclick = () => player.step(false, stride());
  one('#next').onclick = () => player.step(true, stride());
  one('#repair').onclick = () => player.act(...repairMoves(player));
  one('#again').onclick = () => {
    player.guess = undefined;
    player.change({moves: [], seconds: sceneOf(player.scene.lesson).seconds}, 0);
  };
  addEventListener('keydown', onKey);
}

export function showControls(player: Player): void {
  const time = seconds(player.now, player.exact ? 4 : player.running && player.speed > 0.1 ? 1 : 3);
  setAttributes(slider, {'min': player.begin, 'max': player.end, 'aria-valuetext': time});
  slider.valueAsNumber = player.now;
  setText(one('#now'), time);
  setText(one('#run'), player.running ? 'Pause' : 'Run');
  one<HTMLButtonElement>('#repair').disabled = repairMoves(player).length === 0;
}

export function showStory(player: Player, [{moments}]: Stage[]): void {
  const past = moments.filter(({at, sentences}) => at <= player.now && sentences.length > 0);
  update(one('#event-log'), past.slice(-EVENT_LINES).reverse(), (lines) => lines.length === 0
    ? [html('li', {}, 'Nothing has happened yet.')]
    : lines.map(({at, sentences}) => html('li', {},
      button(at < 0 ? 'start' : seconds(at), () => player.seek(at), {title: 'Go to this moment'}),
      sentences.join(' '))));
}
