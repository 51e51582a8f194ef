// The lessons: each is an experiment of examples/ with a question, and the reason for its answer.
import type {Experiment} from '../wasm/types';
import {firstPromise, type Outcome, whichSide, whichSideExits, whichStore} from './outcomes';

export interface Lesson {
  name: string;
  title: string;
  /** Paths below examples/; two are shown side by side. */
  examples: string[];
  args?: string[];
  bugs?: string[];
  seed?: number;
  seconds?: number;
  /** Changes to the example's workload, where one slow client at each server would not do. */
  workload?: Experiment['workload'];
  story: string;
  question: string;
  choices: string[];
  outcome: Outcome;
  /** By choice. Only that of the choice that came true is shown. */
  reasons: Record<number, string | undefined>;
}

const SIDES = {
  choices: ['Both sides', 'Only the larger side', 'Only the smaller side', 'Neither side'],
  outcome: whichSide,
};
const ONE_STORY = {
  question: 'Will the answers that clients get still fit together?',
  choices: ['Yes, they tell one story', 'No, they contradict each other'],
  outcome: firstPromise,
};
/** A recording holds the values of five keys, and the picture is to show all accounts. */
const ACCOUNTS = 5;
const LEDGER = {
  question: 'Does each reply stand after what it replies to?',
  choices: ['Yes, 2 ms don’t matter', 'No, some stand before'], outcome: firstPromise,
  seconds: 3, workload: {rate: 500},
};
const RECOVERY = {
  question: 'Are clients served soon after the database is back?',
  choices: ['Yes, within seconds', 'No, they go on failing'],
  outcome: firstPromise, workload: {}, seconds: 16,
};

/** Its question is asked once a defect is planted. */
export const FREE_PLAY: Lesson = {
  name: 'free', title: 'What if a cable breaks?', examples: [], seconds: 20, ...ONE_STORY,
  story: 'These servers keep copies of one number. At each, a client reads and overwrites it.',
  reasons: {1: 'No single computer could have given the answers that the verdict shows.'},
};

export const LESSONS: Lesson[] = [FREE_PLAY, {
  name: 'quorum', title: 'Split brain with three', examples: ['split-brain/three'], ...SIDES,
  story: `Three servers keep copies of one number, and have elected a leader. At 3 s the leader’s
    cables are cut; at 8 s they are healed. Every server has a client that keeps asking.`,
  question: 'Which side answers its clients during the cut?',
  reasons: {1: `Every decision needs more than half of all servers: a majority, or quorum. Two of
    three can elect a leader and go on. One alone can’t know what they decide, so it refuses. Only
    one side can have a majority, so the cluster never gets two brains.`},
}, {
  name: 'five', title: 'Split brain with five', examples: ['split-brain/five'], ...SIDES,
  seed: 11, // puts the two rooms on the left and the right
  story: `At 3 s the cables between two rooms fail. The leader and one follower are in one room, and
    agree on everything. The other three are left without a leader.`,
  question: 'Which side answers its clients during the cut?',
  reasons: {1: `A majority is counted over all five servers, not over those in reach. Two look like
    a working cluster, but it takes three. Having had the leader does not help.`},
}, {
  name: 'shutdown', title: 'The minority shuts down', examples: ['split-brain/shutdown'],
  seconds: 8,
  story: `These five servers exit when they can’t reach a majority. At 2 s a network partition
    separates n4 and n5 from the others. At 5 s it heals, and n4 and n5 are restarted.`,
  question: 'Which side shuts itself down?',
  choices: SIDES.choices, outcome: whichSideExits,
  reasons: {2: `Two of five are not a majority (a quorum), so n4 and n5 exit. This is called
    self-fencing: a server that has exited can’t give an outdated answer. The other three keep
    serving. After the restart, the two copy what they missed from the leader, so no acknowledged
    write is lost.`},
}, {
  name: 'half', title: 'Half is not a majority', examples: ['split-brain/three'], ...ONE_STORY,
  bugs: ['half-quorum'],
  story: `A programmer wrote n/2 for “a majority”, which rounds down: to these servers 1 of 3 is
    enough. All looks well, until the leader is cut off at 3 s.`,
  reasons: {
    0: 'This run showed no contradiction. That takes the defect, a split, and writes during it.',
    1: `Each side had a leader and a number of its own: a split brain. The verdict shows answers
      that no single computer could have given.`,
  },
}, {
  name: 'wish', title: 'Two stores, one cut', examples: ['cap/consistent', 'cap/available'],
  story: `We wish for two things: one story for everybody, and an answer for everybody. Two stores
    get the same cut at 3 s.`,
  question: 'Which store answers everybody, and tells one story?',
  choices: ['Both', 'Only raftkv', 'Only apkv', 'Neither'], outcome: whichStore,
  reasons: {3: `A server that is cut off can’t learn what the others write. It can refuse, as raftkv
    does (CP), or answer with what may be outdated, as apkv does (AP). There is no third way: that
    is the CAP theorem.`},
}, {
  name: 'available', title: 'Servers without a leader', examples: ['apkv/split'], ...SIDES,
  story: 'These servers have no leader, and tell each other what is new. At 3 s n1 is cut off.',
  question: 'Which side answers its clients during the cut?',
  reasons: {0: `No server asks another before it answers. The price: go back into the cut, and
    compare what they hold. After the heal the last write wins.`},
}, {
  name: 'likes', title: 'Both sides count', examples: ['apkv/counter'],
  story: 'Clients add likes to one counter. From 3 s to 7 s n1 is cut off, and both sides count.',
  question: 'What is the sum after the heal?',
  choices: ['Exact', 'Some likes are lost'], outcome: firstPromise,
  reasons: {0: `Each server keeps how much each has counted, not only the total. So the parts can be
    added up, in whatever order they arrive.`},
}, {
  name: 'cart', title: 'A cart that is never closed', examples: ['apkv/cart'],
  story: 'Customers put items into one cart and take them out, on both sides of a cut.',
  question: 'What is in the cart after the heal?',
  choices: ['The changes of both sides', 'Some changes are lost'], outcome: firstPromise,
  reasons: {0: `For a while each side saw only its own changes; then they were merged. That is
    eventual consistency: late, but not lost.`},
}, {
  name: 'closed', title: 'A cart that must be right', examples: ['cap/cart'], ...SIDES,
  story: 'The same shop, on the store that needs a majority. From 3 s to 7 s n1 is cut off.',
  question: 'On which side can customers shop during the cut?',
  reasons: {1: `Nobody saw an outdated cart, but the shop was closed to all who asked the lonely
    server. Whether that is better is for the shop to say.`},
}, {
  name: 'clock', title: 'A clock is set back', examples: ['apkv/clocks'],
  args: ['--clock', 'wall'], seconds: 6, workload: {keys: 1, rate: 4},
  story: `Here the write with the latest time wins. Nothing is cut, but at 3 s the clock of n1 is
    set back by an hour.`,
  question: 'Does its client still read what it has just written?',
  choices: ['Yes', 'No, it reads an older number'], outcome: firstPromise,
  reasons: {1: `By that clock each new write is older than what was there, so it is dropped, though
    the client is told OK. A logical clock never goes back.`},
}, {
  name: 'ledger', title: 'Two milliseconds', examples: ['ledger/clocks'], ...LEDGER,
  args: ['--clock', 'wall'],
  story: `Two servers sort one ledger by their clocks, and one clock falls 2 ms behind. Clients read
    the ledger and reply to it at once.`,
  reasons: {1: `A message takes less than 2 ms, so by the slow clock a quick reply is older than
    what it replies to. Order has to come from what a server has seen, not from its clock.`},
}, {
  name: 'hybrid', title: 'A clock that listens', examples: ['ledger/clocks'], ...LEDGER,
  args: ['--clock', 'hybrid'],
  story: `The same ledger, and one clock falls 2 ms behind. But a server now stamps each entry later
    than all that it has seen: a hybrid logical clock.`,
  reasons: {0: `The server had seen the entry, so the reply gets a later stamp, whatever its clock
    says.`},
}, {
  name: 'vector', title: 'Counting in place of clocks', examples: ['ledger/clocks'], ...LEDGER,
  args: ['--clock', 'vector'],
  story: `The same ledger, and one clock falls 2 ms behind. But each entry now carries how many
    entries of each server came before it: a vector clock.`,
  reasons: {0: 'A reply has counted the entry that it replies to. Nobody asks what time it is.'},
}, {
  name: 'log', title: 'One log for all', examples: ['ledger/raft'], ...LEDGER,
  story: `The same ledger, and one clock falls 2 ms behind. But now three servers have a leader,
    which puts all entries into one log.`,
  reasons: {0: `What was read was in the log already, and the reply goes behind it. The price: each
    entry has to reach a majority first.`},
}, {
  name: 'lease', title: 'A leader trusts its clock', examples: ['raftkv/lease'], ...ONE_STORY,
  args: ['--lease-reads', '10%'], seconds: 5, workload: {},
  story: `Servers promise not to replace their leader for 300 ms after they hear it. Counting on
    that, it answers reads without asking them. At 1 s its clock slows to a fifth; at 2 s it is cut
    off.`,
  reasons: {1: `By its slow clock the promise, its lease, still held when the others had a new
    leader and new writes. So it answered with an outdated number. Asking a majority needs no
    clock.`},
}, {
  name: 'bank', title: 'A careful bank', examples: ['cap/bank'], ...SIDES,
  workload: {keys: ACCOUNTS, rate: 6},
  story: 'Cash machines move money between five accounts. At 3 s the server of one is cut off.',
  question: 'On which side do machines work during the cut?',
  reasons: {1: `A machine that can’t know what is left in an account declines. So no money is spent
    twice.`},
}, {
  name: 'overdraft', title: 'A bank that always pays', examples: ['cap/overdraft'],
  workload: {keys: ACCOUNTS, rate: 30},
  story: `The same bank and the same cut, on the store that always answers. All accounts together
    hold 500.`,
  question: 'Does an auditor always find 500, and no account below 0?',
  choices: ['Yes, always', 'No'], outcome: firstPromise,
  reasons: {1: `A transfer is two changes, and other servers hear of them one by one. And two sides
    of a cut can pay out the same money, which no merging brings back.`},
}, {
  name: 'storm', title: 'A storm of retries', examples: ['storm/storm'], ...RECOVERY,
  story: `A database can answer 300 requests a second, and gets 150. From 3 s to 8 s it is down.
    Each of its thousand clients that fails asks again every second.`,
  reasons: {1: `The retries are more than it can do. Its queue grows, and it works only for clients
    that have given up and asked again.`},
}, {
  name: 'backoff', title: 'Clients that back off', examples: ['storm/backoff'], ...RECOVERY,
  story: 'The same crash. Now a client that fails waits, each time up to twice as long.',
  reasons: {0: 'Waiting spreads the retries out, so that the database can keep up with them.'},
}];
