// Draws the messages in flight as dots. A message crosses a link in a fraction of a millisecond, so
// its travel time is stretched: a request leaves early and arrives on time, and a response leaves
// on time and arrives late. A response therefore never appears before its request has arrived.
import {has} from 'chaos/web/cluster/links';
import type {Dot} from 'chaos/web/cluster/view';
import type {Run} from '../wasm/engine';
import type {Message} from '../wasm/types';
import {cutsOf} from './view';

/** The fraction of the link that a lost message travels. */
const LOST_AT = 0.42;

const KINDS: Record<string, [Dot['look'], string] | undefined> = {
  'heartbeat': ['routine', 'heartbeat'],
  'append': ['data', 'store this'],
  'append-yes': ['routine', 'ok'],
  'append-no': ['routine', 'my log differs'],
  'snapshot': ['snapshot', 'snapshot chunk'],
  'snapshot-probe': ['routine', 'how far?'],
  'snapshot-yes': ['routine', 'ok'],
  'snapshot-no': ['routine', 'a chunk is missing'],
  'timeout-now': ['vote', 'take over now'],
  'propose': ['data', 'please write this'],
  'propose-yes': ['routine', 'accepted'],
  'propose-no': ['routine', 'rejected'],
  'read-yes': ['routine', 'you may'],
  'connect': ['routine', 'anybody there?'],
  'read': ['routine', 'may I read?'],
  'gossip': ['data', 'my updates'],
  'pre-vote': ['vote', 'could I win?'],
  'pre-vote-yes': ['vote', 'you could'],
  'pre-vote-no': ['vote', 'no'],
  'vote': ['vote', 'vote for me'],
  'vote-yes': ['vote', 'you have my vote'],
  'vote-no': ['vote', 'no'],
};

function dotOf(run: Run, {from, to, kind, fate}: Message, part: number, named: boolean): Dot {
  const [look, label] = KINDS[kind] ?? ['routine', kind.replaceAll('-', ' ')];
  const progress = fate === 'cut' || fate === 'lost' ? Math.min(part, LOST_AT) : part;
  return {link: [run.summary.nodes[from], run.summary.nodes[to]], progress,
    look: progress < part ? 'lost' : look,
    label: named ? `${run.summary.nodes[from]}: ${label}` : ''};
}

function firstOfEach<T>(items: T[], keyOf: (item: T) => string): T[] {
  return [...new Map(items.map((item) => [keyOf(item), item] as const).reverse()).values()];
}

/** Returns labelled dots for the messages in flight at exactly this time. */
export function exactDots(run: Run, at: number): Dot[] {
  return run.messages(at, at).map((message) => {
    const part = message.ended > at ? (at - message.sent) / (message.ended - message.sent) : 1;
    return dotOf(run, message, 0.2 + 0.6 * part, true);
  });
}

/** Returns one dot per link and kind of message for every `stretch` milliseconds. */
export function stretchedDots(run: Run, at: number, stretch: number, named: boolean): Dot[] {
  const messages = firstOfEach(run.messages(at - 2 * stretch, at + stretch),
    ({from, to, kind, sent, fate}) =>
      [from, to, KINDS[kind]?.[0] ?? 'routine', fate, Math.floor(sent / stretch)].join());
  const cuts = cutsOf(run, run.state(at));
  return messages.flatMap((message) => {
    const early = message.fate === 'arrived' && !/-(yes|no)$/.test(message.kind);
    const part = (at - message.sent + (early ? stretch : 0)) /
      (message.ended - message.sent + stretch);
    const dot = dotOf(run, message, part, named);
    // Stretching must not make a delivered message appear to cross a cut.
    const wouldCrossCut = message.fate !== 'cut' && has(cuts, dot.link);
    return part >= 0 && part <= 1 && !wouldCrossCut ? [dot] : [];
  });
}
