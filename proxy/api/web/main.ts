/* Runs the web UI at severd's `/`. It fetches a snapshot every second and after each event. While
 * its tab is hidden, it sends no requests and holds no connection. */
import {Picture} from 'chaos/web/cluster/picture';
import {count} from 'chaos/web/cluster/units';
import {notify, reducedMotion, setText} from 'chaos/web/cluster/widgets';
import {html, one} from 'chaos/web/shared/dom';
import {Refusal, request, setToken} from './api';
import {capture} from './capture';
import {listen, stopListening} from './events';
import {Rates} from './rates';
import {type Snapshot, takeSnapshot} from './snapshot';
import {attempt, liveSource} from './source';
import {showTables} from './tables';
import {type LiveServer, viewOf} from './view';

const POLL_MS = 1000;

let latest: Snapshot | undefined;
let frame = 0;
let wake = () => {};
const rates = new Rates();
const picture = new Picture<LiveServer>(
  liveSource((node) => latest?.lab.nodes?.some(({name}) => name === node) ?? false,
    (node) => latest?.processes.get(node)?.state === 'exited'),
  ({notes}) => notes.map((note) => html('p', {class: 'quiet'}, note)));

function animate(): void {
  const dots = reducedMotion.matches || one('main').inert ? [] : rates.dots(performance.now());
  picture.fly(dots);
  cancelAnimationFrame(frame);
  if (dots.length > 0) frame = requestAnimationFrame(animate);
}

function hint({nodes, leftOut, status}: Snapshot): string {
  if (nodes.length === 0) return 'There are no nodes yet. "severctl lab up 3" creates three.';
  return (status.read_only
    ? 'This page is read-only. To inject faults by hand, use "sever wrap FILE --page PORT".'
    : 'These links carry real traffic. Draw across a link to cut it, drag a node out to ' +
      'isolate it, or click either for more faults.') +
    (leftOut > 0 ? ` This page does not draw, count or cut ${count(leftOut, 'more node')}.` : '');
}

function show(snapshot: Snapshot): void {
  const {status, lab} = snapshot;
  latest = snapshot;
  one('#picture').inert = one('main').classList.toggle('read-only', status.read_only ?? false);
  rates.add(snapshot);
  one('main').hidden = one('main').inert = false;
  one('#capture').hidden = !lab.up;
  one('#clients').hidden = !snapshot.hasChoice;
  one('#no-lab').hidden = lab.up;
  one('#picture').hidden = snapshot.nodes.length === 0;
  one<HTMLButtonElement>('#heal').disabled = snapshot.partitions.length === 0;
  setText(one('#hint'), hint(snapshot));
  setText(one('#status'), [location.host, `version ${status.program_version}`,
    count(status.nodes, 'node'), `ruleset ${status.ruleset_version}`].join(' · '));
  picture.show(viewOf(snapshot, rates));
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

async function refresh(): Promise<void> {
  try {
    show(await takeSnapshot(one<HTMLInputElement>('#clients input').checked));
    listen(() => wake());
  } catch (error) {
    one('main').inert = true;
    if (error instanceof Refusal && error.status === 401) await askForToken();
    else if (error instanceof Refusal) setText(one('#status'), error.message);
    else setText(one('#status'), `severd does not respond. ${latest?.status.read_only
      ? 'If the run has ended, its verdict is in the terminal.' : 'Trying again…'}`);
  }
}

async function watch(): Promise<never> {
  for (;;) {
    const due = new Promise<void>((resolve) => setTimeout(wake = resolve, POLL_MS));
    if (document.hidden) stopListening();
    else await refresh();
    await due;
  }
}

one('#picture').append(picture.element);
one('#clients').onchange = () => wake();
one('#heal').onclick = () => attempt(request('DELETE', 'partitions'));
one('#capture').onclick = () => attempt(capture('lab', ''));
document.addEventListener('visibilitychange', () => wake());
addEventListener('hashchange', () => location.reload());
takeTokenFromAddress();
void watch();
