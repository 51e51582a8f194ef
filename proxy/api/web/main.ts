/* Runs the web UI at severd's `/`. It fetches a snapshot regularly and after each event. While its
 * tab is hidden, it holds no connection, and follows only a run, whose verdict it would miss. */
import {Lanes} from 'chaos/web/cluster/lanes';
import {Picture} from 'chaos/web/cluster/picture';
import {count} from 'chaos/web/cluster/units';
import {notify, reducedMotion, setText} from 'chaos/web/cluster/widgets';
import {one} from 'chaos/web/shared/dom';
import {Refusal, request, setToken} from './api';
import {capture} from './capture';
import {drawDetails} from './card';
import {showEnding} from './ending';
import {listen, stopListening} from './events';
import {fetchLogs, showLogs} from './logs';
import {Rates} from './rates';
import {Requests} from './requests';
import {getRun, type Run} from './run';
import {type Snapshot, takeSnapshot} from './snapshot';
import {attempt, liveSource} from './source';
import {showTables} from './tables';
import {describeClock, viewOf} from './view';

const POLL_MS = 1000;
/** A node may refuse requests for only a moment, and a run waits only briefly with its verdict. */
const RUN_POLL_MS = 400;

let latest: Snapshot | undefined;
let turn = Promise.resolve();
let frame = 0;
let wake = () => {};
const rates = new Rates();
const requests = new Requests();
const lanes = new Lanes();
const picture = new Picture(liveSource(() => latest), drawDetails);

function animate(): void {
  const dots = reducedMotion.matches || one('main').inert || latest?.run?.ended ? []
    : rates.dots(performance.now());
  picture.fly(dots);
  cancelAnimationFrame(frame);
  if (dots.length > 0) frame = requestAnimationFrame(animate);
}

function hint({nodes, leftOut, status, run}: Snapshot): string {
  if (run?.ended) {
    return 'The run has ended, and this was its last state.' +
      (run.verdict ? '' : ' The terminal shows the result.');
  }
  if (nodes.length === 0) return 'There are no nodes yet. "severctl lab up 3" creates three.';
  return (status.read_only
    ? 'This page is read-only. To inject faults by hand, use "sever wrap FILE --page PORT".'
    : 'These links carry real traffic. Draw across a link to cut it, drag a node out to ' +
      'isolate it, or click either for more faults.') +
    (leftOut > 0 ? ` This page does not draw, count or cut ${count(leftOut, 'more node')}.` : '');
}

function show(snapshot: Snapshot): void {
  const {status, lab, run} = snapshot;
  const nodes = run?.nodes ?? [];
  latest = snapshot;
  one('#picture').inert =
    one('main').classList.toggle('read-only', !!status.read_only || !!run?.ended);
  one('main').classList.toggle('run', !!run);
  one('main').classList.toggle('ended', !!run?.ended);
  rates.add(snapshot);
  one('main').hidden = one('main').inert = false;
  one('#capture').hidden = !lab.up;
  one('#clients').hidden = !snapshot.hasChoice;
  one('#no-lab').hidden = lab.up;
  one('#picture').hidden = snapshot.nodes.length === 0;
  one<HTMLButtonElement>('#heal').disabled = snapshot.partitions.length === 0;
  setText(one('#hint'), hint(snapshot));
  setText(one('#status'), [...run?.name ? [run.name] : [], location.host,
    `version ${status.program_version}`, count(nodes.length || status.nodes, 'node'),
    `ruleset ${status.ruleset_version}`].join(' · '));
  picture.show(viewOf(snapshot, rates, requests));
  one('#requests').hidden = !nodes.some((node) => node.requests);
  lanes.show(requests.timeline());
  showLogs(nodes);
  one('#overload').hidden = !run?.overloaded;
  showEnding(run?.ended ? run : undefined);
  showTables(snapshot, rates);
  animate();
}

async function askForToken(): Promise<void> {
  const [form, input] = [one('#login'), one<HTMLInputElement>('#login input')];
  if (form.onsubmit) notify('severd did not accept this token.');
  setText(one('#status'), location.host);
  one('main').hidden = true;
  form.hidden = false;
  input.focus();
  await new Promise<void>((resolve) => form.onsubmit = (event) => resolve(event.preventDefault()));
  setToken(input.value);
  input.value = '';
  form.hidden = true;
  notify();
  if (latest?.run) location.reload(); // Each run has its own token, so this is another one.
  wake();
}

/** Accepts "#token=..." and removes it from the address bar. The browser has already recorded that
 * address in its history, which a page cannot change, so Sever itself never prints such a URL. */
function takeTokenFromAddress(): void {
  const token = /^#token=(.+)/.exec(location.hash)?.[1];
  if (!token) return;
  setToken(token);
  history.replaceState(null, '', location.pathname);
}

function isTroubled({partitions, faults, clocks}: Snapshot, {nodes}: Run): boolean {
  return partitions.length + faults.length > 0 || clocks.some(describeClock) ||
    nodes.some(({step, disk}) => step ?? disk);
}

/** Shows the run with a snapshot that has just been taken, or else with the previous one. At its
 * end, a run removes the faults, so a snapshot counts only if the run still goes on after it. */
async function showRun(taken?: Snapshot): Promise<void> {
  const run = await getRun();
  const snapshot = run?.ended ? latest ?? taken : taken ?? latest;
  if (!snapshot) return;
  if (run && !run.ended) {
    requests.add(performance.now(), run.nodes, isTroubled(snapshot, run));
    if (taken) requests.confirmFaults();
  }
  show({...snapshot, run});
}

/** Calls take turns, so that no response replaces a newer one. */
function showRunInTurn(taken?: Snapshot): Promise<void> {
  const next = () => showRun(taken);
  return turn = turn.then(next, next);
}

async function fetchAndShow(): Promise<void> {
  await showRunInTurn(latest?.run?.ended ? undefined
    : await takeSnapshot(one<HTMLInputElement>('#clients input').checked));
  const run = latest?.run;
  if (run && !run.ended) void fetchLogs(run.nodes.map(({name}) => name));
  if (run?.ended || document.hidden) stopListening();
  else listen(() => wake());
}

/** The severd of a run exits with it, possibly before the page has learned of the end. */
async function refresh(): Promise<void> {
  try {
    await fetchAndShow();
  } catch (error) {
    const isGone = error instanceof TypeError; // Unlike a timeout, the connection has failed.
    if (latest?.run?.verdict) return;
    if (isGone && latest?.run) return show({...latest, run: {...latest.run, ended: true}});
    one('main').inert = true;
    if (error instanceof Refusal && error.status === 401) await askForToken();
    else if (error instanceof Refusal) setText(one('#status'), error.message);
    else setText(one('#status'), `severd does not respond. ${latest?.status.read_only
      ? 'If the run has ended, its verdict is in the terminal.' : 'Trying again…'}`);
  }
}

async function watch(): Promise<void> {
  while (!latest?.run?.verdict) {
    const due = new Promise<void>((resolve) => setTimeout(wake = resolve, POLL_MS));
    if (document.hidden && !latest?.run) stopListening();
    else await refresh();
    await due;
  }
}

/** The next snapshot reports any error. */
async function watchRun(): Promise<void> {
  while (!latest?.run?.verdict) {
    if (latest?.run) await showRunInTurn().catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, RUN_POLL_MS));
  }
}

one('#picture').append(picture.element);
one('#requests').prepend(lanes.element);
one('#clients').onchange = () => wake();
one('#heal').onclick = () => attempt(request('DELETE', 'partitions'));
one('#capture').onclick = () => attempt(capture('lab', ''));
document.addEventListener('visibilitychange', () => wake());
addEventListener('hashchange', () => location.reload());
takeTokenFromAddress();
void watch();
void watchRun();
