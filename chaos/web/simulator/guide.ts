// Guides the user through a lesson: it asks the question, plays the run and explains it.
import {button, update} from 'chaos/web/cluster/widgets';
import {type Child, html, one} from 'chaos/web/shared/dom';
import {FREE_PLAY, type Lesson, LESSONS} from './lessons';
import type {Player} from './player';
import type {Stage} from './stage';

/** Caches the outcome, so that it stays visible when the learner rewinds. */
const outcomes = new WeakMap<Player['runs'], number | undefined>();

export function openLesson(name: string): void {
  location.hash = `lesson=${name}`;
}

/** The button is about to vanish, and must not take the keyboard's focus with it. */
function guideButton(label: string, act: () => void, look = ''): Child {
  return button(label, () => {
    one('#guide').focus({preventScroll: true});
    act();
  }, {class: look});
}

function onward(lesson: Lesson): Child {
  const next = LESSONS[(LESSONS.indexOf(lesson) + 1) % LESSONS.length];
  const label =
    lesson === FREE_PLAY ? 'Start the lessons' : next === FREE_PLAY ? 'Free play' : 'Next lesson';
  return guideButton(`${label} ›`, () => openLesson(next.name), 'primary');
}

/** Offers to rewind, because the explanation describes a partition that has healed by the end. */
function backToSplit(player: Player, [{moments}]: Stage[]): Child[] {
  const split = moments.find(({sides}) => sides.length > 1);
  const healed = split && moments.find(({at, sides}) => at > split.at && sides.length === 1);
  return healed ? [guideButton('‹ Back to the partition', () => {
    player.seek(Math.floor(healed.at) - 1);
    one('#stages').scrollIntoView({block: 'nearest'});
  })] : [];
}

function invitation(isSplit = false): Child {
  if (isSplit) return html('p', {}, 'Click a cut link to heal it, or turn on a bug below.');
  return html('p', {}, html('b', {}, 'Draw across the network links to cut them,'),
    ' or drag a server away. Click a server or a link for more faults.');
}

/** Returns the explanation that free play shows during a partition. */
function explainPartition(system: string): Child {
  return html('p', {}, system === 'apkv'
    ? 'apkv responds on every side of a partition. Watch the numbers in the circles diverge.'
    : `raftkv keeps serving only on a side with more than half of all servers (a quorum). The other
      servers can’t know whether their copy is up to date, so they refuse requests.`);
}

function ask(player: Player): Child[] {
  const {guess, scene: {lesson}} = player;
  const question = html('p', {class: 'question'}, lesson.question);
  if (guess !== undefined) {
    return [question, html('p', {}, `Your guess: ${lesson.choices[guess]}.`), lesson === FREE_PLAY
      ? invitation() : guideButton('Skip to the answer', () => player.seek(player.end))];
  }
  return [question, ...lesson.choices.map((choice, i) => guideButton(choice, () => {
    player.guess = i;
    player.setRunning(true);
    one('#stages').scrollIntoView({block: 'nearest'});
  }, 'choice'))];
}

function explain({guess, scene: {lesson, moves, bugs}}: Player, outcome?: number): Child[] {
  const question = html('p', {class: 'question'}, lesson.question);
  if (outcome === undefined) {
    return [question, html('p', {class: 'result'},
      'This run did not test that. “Start over” runs the lesson without your steps.')];
  }
  // The explanations apply only to the unmodified lesson.
  const asWritten = moves.length === 0 && bugs.join() === (lesson.bugs ?? []).join();
  const reason = asWritten || lesson === FREE_PLAY ? lesson.reasons[outcome] : undefined;
  const praise = guess === undefined ? ''
    : guess === outcome ? ' You were right.' : ` You guessed: ${lesson.choices[guess]}.`;
  return [question,
    html('p', {class: 'result'}, html('b', {}, `${lesson.choices[outcome]}.`), praise),
    html('p', {}, reason ?? 'This is the result with your steps and settings.')];
}

export function showGuide(player: Player, stages: Stage[]): void {
  const {lesson, moves, bugs} = player.scene;
  const free = lesson === FREE_PLAY;
  const {asks} = player;
  const caught = free && stages[0].findings.some(({verdict}) => verdict === 'fail');
  if (asks && (caught || player.now >= player.end))
    outcomes.set(player.runs, lesson.outcome(stages));
  const [over, outcome] = [outcomes.has(player.runs), outcomes.get(player.runs)];
  const takenOver = !free && moves.length > 0;
  const moment = stages[0].moments.filter(({at}) => at <= player.now).at(-1);
  const split = !asks && (moment?.sides.length ?? 1) > 1
    ? stages.map(({run}) => run.summary.system) : [];
  const answered = one('#guide').querySelector('.result') !== null;
  const state = [lesson.name, bugs, split, asks, over, outcome, player.guess, takenOver,
    over && moves];
  update(one('#guide'), state, () => [
    html('h2', {}, lesson.title),
    ...split.map(explainPartition),
    ...over || split.length > 0 ? [] : [html('p', {}, free && asks
      ? 'These servers now have a bug. Imagine a partition that isolates their leader.'
      : lesson.scenario)],
    ...over ? explain(player, outcome) : asks ? ask(player) : [invitation(split.length > 0)],
    ...takenOver ? [html('p', {class: 'quiet'}, 'Your steps replace the planned ones.')] : [],
    ...over || !asks
      ? [html('div', {class: 'row'}, ...free ? [] : backToSplit(player, stages), onward(lesson))]
      : [],
  ]);
  if (over && !free && !answered && player.guess !== undefined)
    one('#guide').scrollIntoView({block: 'nearest'});
}
