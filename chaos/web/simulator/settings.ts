// Lets the user choose the lesson, the store, the number of servers, the seed and raftkv's bugs.
import {all, html, one} from 'chaos/web/shared/dom';
import {openLesson} from './guide';
import {FREE_PLAY, LESSONS} from './lessons';
import type {Player} from './player';
import type {Scene} from './scene';

const DEFECTS: Record<string, string | undefined> = {
  'half-quorum': 'Turn on a bug: the quorum is n/2, so 1 of 3 counts as a majority',
  'vote-not-persisted': 'A restarted server forgets its vote',
  'term-not-persisted': 'A restarted server forgets its term',
  'vote-cleared': 'A server can vote twice in one term',
  'vote-counted-twice': 'A repeated vote counts twice',
  'stale-reply': 'Replies from an older term count',
  'commit-old-term': 'A leader commits entries of older terms too early',
  'no-up-to-date-check': 'A server with an outdated log can be elected',
  'no-prev-term-check': 'A follower appends to a log that differs',
  'no-truncate': 'A follower keeps entries that conflict',
  'truncate-always': 'A follower drops matching entries',
  'commit-beyond-match': 'A follower commits entries that it has not compared',
  'match-optimistic': 'A leader overestimates what followers have',
  'no-step-down': 'A leader ignores a newer election',
  'local-reads': 'Reads are served without checking for a quorum',
  'early-read-index': 'A new leader serves reads before it has caught up',
  'no-check-quorum': 'A leader does not step down without a quorum',
  'no-pre-vote': 'A server that rejoins forces an election',
  'ack-before-fsync': 'Writes are acknowledged before they are on the disk',
  'torn-tail': 'A restarted server accepts a half-written record',
  'retry-applied-twice': 'A retried write is applied again',
  'snapshot-without-sessions': 'A snapshot forgets the client sessions',
  'snapshot-discards-suffix': 'A snapshot erases the entries that follow it',
  'old-snapshot': 'An old snapshot replaces newer state',
  'two-changes-at-once': 'Two membership changes overlap',
  'config-too-early': 'A new leader changes the membership too early',
  'learner-counted': 'A learner counts towards the quorum',
};

function field(id: string): HTMLInputElement {
  return one(`#${id}`);
}

export function showSettings({scene, runs}: Player): void {
  const systems = runs.map((run) => run.summary.system);
  field('lesson').value = scene.lesson.name;
  field('seed').value = String(scene.seed);
  field('store').value = systems.length > 1 ? 'both' : systems[0];
  field('nodes').value = String(runs[0].summary.nodes.length);
  field('store').disabled = field('nodes').disabled = scene.lesson !== FREE_PLAY;
  one('#defects').hidden = !systems.includes('raftkv');
  for (const box of all<HTMLInputElement>('#defects input'))
    box.checked = scene.bugs.includes(box.value);
}

export function connectSettings(player: Player): void {
  const [first, ...others] = player.engine.bugs.map((bug) => html('label', {},
    html('input', {type: 'checkbox', value: bug}),
    html('span', {}, `${DEFECTS[bug] ?? ''} `, html('code', {class: 'quiet'}, bug))));
  one('#first-defect').append(first);
  one('#other-defects').append(...others);
  field('lesson').append(...LESSONS.map(({name, title}, i) =>
    html('option', {value: name}, i ? `Lesson ${i}: ${title}` : 'Free play')));
  field('lesson').onchange = () => openLesson(field('lesson').value);

  // A new setting changes the whole history, so the run restarts with the same steps.
  const change = (changes: Partial<Scene>) => {
    if (!one<HTMLFormElement>('#settings').reportValidity()) return;
    if (!player.change(changes, 0)) return showSettings(player);
    player.guess = undefined;
    if (player.asks) player.setRunning(false);
  };
  one('#settings').onsubmit = (event) => event.preventDefault();
  field('seed').onchange = () => change({seed: field('seed').valueAsNumber});
  field('store').onchange = () => change({store: field('store').value});
  field('nodes').onchange = () => change({nodes: field('nodes').valueAsNumber, moves: []});
  first.onchange = () => one('#guide').scrollIntoView({block: 'nearest'});
  one('#defects').onchange = () =>
    change({bugs: all<HTMLInputElement>('#defects :checked').map((box) => box.value)});
}
