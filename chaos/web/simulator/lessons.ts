// The lessons. Each is an experiment from examples/ with a question and an explanation.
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
  /** The explanation for each choice. Only the one for the actual outcome is shown. */
  reasons: Record<number, string | undefined>;
}

const SIDES = {
  choices: ['Both sides', 'Only the larger side', 'Only the smaller side', 'Neither side'],
  outcome: whichSide,
};
const CONSISTENCY = {
  question: 'Will the responses that clients get stay consistent?',
  choices: ['Yes, they stay consistent', 'No, they contradict each other'],
  outcome: firstPromise,
};
/** A recording holds the values of five keys, and the picture must show every account. */
const ACCOUNTS = 5;
const LEDGER = {
  question: 'Does every reply come after the entry that it replies to?',
  choices: ['Yes, 2 ms don’t matter', 'No, some come first'], outcome: firstPromise,
  seconds: 3, workload: {rate: 500},
};
const RECOVERY = {
  question: 'Are clients served soon after the database is back?',
  choices: ['Yes, within seconds', 'No, they keep failing'],
  outcome: firstPromise, workload: {}, seconds: 16,
};

/** Its question is asked once a bug is turned on. */
export const FREE_PLAY: Lesson = {
  name: 'free', title: 'What if the network breaks?', examples: [], seconds: 20, ...CONSISTENCY,
  story: 'These servers keep copies of one number. Each has a client that reads and writes it.',
  reasons: {1: `No single server could have given the responses that the verdict shows, so they are
    not linearizable.`},
};

export const LESSONS: Lesson[] = [FREE_PLAY, {
  name: 'quorum', title: 'Split brain with three', examples: ['split-brain/three'], ...SIDES,
  story: `Three servers keep copies of one number and have elected a leader. From 3 s to 8 s the
    leader’s links are cut, which is called a network partition. Each server has a busy client.`,
  question: 'Which side serves its clients during the partition?',
  reasons: {1: `Every decision needs more than half of all servers: a majority, or quorum. Two of
    three can elect a leader and continue. The third can’t know what they decide, so it refuses
    requests. Only one side can have a quorum, so there is no split brain, in which both decide.`},
}, {
  name: 'five', title: 'Split brain with five', examples: ['split-brain/five'], ...SIDES,
  seed: 11, // puts the two rooms on the left and the right
  story: `At 3 s a network partition separates two rooms. The leader and one follower are in one
    room, and they agree on everything. The other three are left without a leader.`,
  question: 'Which side serves its clients during the partition?',
  reasons: {1: `A quorum is a majority of all five servers, not of the reachable ones. Two servers
    look like a working cluster, but it takes three, even if one of the two is the leader.`},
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
  name: 'half', title: 'Half is not a majority', examples: ['split-brain/three'], ...CONSISTENCY,
  bugs: ['half-quorum'],
  story: `A programmer computed the quorum as n/2, which rounds down, so these servers count one of
    three as a majority. Everything works until a partition isolates the leader at 3 s.`,
  reasons: {
    0: 'This run showed no contradiction. That needs the bug, a partition, and writes during it.',
    1: `Each side had its own leader and its own value. This is a split brain. No single server
      could have given the responses that the verdict shows, so they are not linearizable.`,
  },
}, {
  name: 'wish', title: 'The CAP theorem', examples: ['cap/consistent', 'cap/available'],
  story: `We want consistency (every read sees the latest write) and availability (every server
    responds). At 3 s two different stores get the same network partition.`,
  question: 'Which store stays both consistent and available?',
  choices: ['Both', 'Only raftkv', 'Only apkv', 'Neither'], outcome: whichStore,
  reasons: {3: `An isolated server can’t learn what the others write. It can refuse requests, as
    raftkv does (CP), or respond with a value that may be stale, as apkv does (AP). The CAP theorem
    says that there is no third choice.`},
}, {
  name: 'available', title: 'Servers without a leader', examples: ['apkv/split'], ...SIDES,
  story: `These servers have no leader. They send each other their latest writes in the background.
    At 3 s a network partition isolates n1.`,
  question: 'Which side serves its clients during the partition?',
  reasons: {0: `Each server responds from its own copy, so the store stays available. The price is
    that the copies diverge: go back to the partition and compare them. After it heals, the last
    write wins and they agree again. This is eventual consistency.`},
}, {
  name: 'likes', title: 'Both sides count', examples: ['apkv/counter'],
  story: 'Clients add likes to one counter. From 3 s to 7 s n1 is isolated, and both sides count.',
  question: 'What is the total after the partition heals?',
  choices: ['It is exact', 'Some likes are lost'], outcome: firstPromise,
  reasons: {0: `The counter stores a separate count for each server, so updates can be merged in any
    order. This is a conflict-free replicated data type (CRDT).`},
}, {
  name: 'cart', title: 'A cart that is never closed', examples: ['apkv/cart'],
  story: 'Customers on both sides of a network partition add items to one cart and remove them.',
  question: 'What is in the cart after the partition heals?',
  choices: ['The changes of both sides', 'Some changes are lost'], outcome: firstPromise,
  reasons: {0: `For a while each side saw only its own changes. Then they were merged, and none was
    lost. This is eventual consistency.`},
}, {
  name: 'closed', title: 'A cart that is always consistent', examples: ['cap/cart'], ...SIDES,
  story: 'The same shop now uses the store that needs a quorum. From 3 s to 7 s n1 is isolated.',
  question: 'On which side can customers shop during the partition?',
  reasons: {1: `Nobody saw a stale cart, but the shop was closed to the customers of the isolated
    server. Which of the two is worse is a business decision.`},
}, {
  name: 'clock', title: 'A clock is set back', examples: ['apkv/clocks'],
  args: ['--clock', 'wall'], seconds: 6, workload: {keys: 1, rate: 4},
  story: `In this store, the write with the latest timestamp wins. The network has no faults, but at
    3 s the clock of n1 is set back by an hour.`,
  question: 'Does its client still read what it has just written?',
  choices: ['Yes', 'No, it reads an older number'], outcome: firstPromise,
  reasons: {1: `By that clock, each new write looks older than the stored value. The server
    acknowledges it and then discards it. A logical clock avoids this: it never goes back.`},
}, {
  name: 'ledger', title: '2 ms of clock skew', examples: ['ledger/clocks'], ...LEDGER,
  args: ['--clock', 'wall'],
  story: `Two servers sort one ledger by their clocks. One clock falls 2 ms behind, which is called
    clock skew. Clients read the ledger and reply to new entries immediately.`,
  reasons: {1: `A message takes less than 2 ms, so by the slow clock a quick reply is older than the
    entry that it replies to. Order must come from what a server has seen, not from its clock.`},
}, {
  name: 'hybrid', title: 'A hybrid logical clock', examples: ['ledger/clocks'], ...LEDGER,
  args: ['--clock', 'hybrid'],
  story: `One clock falls 2 ms behind again. But a server now gives each entry a later timestamp
    than any that it has seen. This is a hybrid logical clock.`,
  reasons: {0: `The server had seen the entry, so the reply gets a later timestamp, whatever the
    wall clock says.`},
}, {
  name: 'vector', title: 'A vector clock', examples: ['ledger/clocks'], ...LEDGER,
  args: ['--clock', 'vector'],
  story: `One clock falls 2 ms behind again. But each entry now records how many entries from each
    server came before it. This is a vector clock.`,
  reasons: {0: `A reply’s counts include the entry that it replies to, so it is ordered after that
    entry. The time is not used at all.`},
}, {
  name: 'log', title: 'A replicated log', examples: ['ledger/raft'], ...LEDGER,
  story: `One clock falls 2 ms behind again. But now there are three servers, and their leader
    appends all entries to one replicated log.`,
  reasons: {0: `The entry was already in the log when it was read, and the reply is appended after
    it. The price is that each entry has to reach a quorum first.`},
}, {
  name: 'lease', title: 'A leader trusts its clock', examples: ['raftkv/lease'], ...CONSISTENCY,
  args: ['--lease-reads', '10%'], seconds: 5, workload: {},
  story: `Followers promise not to replace the leader for 300 ms after they hear from it. With this
    promise, called a lease, it serves reads without asking them. At 1 s its clock slows to a fifth
    of real speed, and at 2 s it is isolated.`,
  reasons: {1: `By the slow clock, the lease was still valid when the others already had a new
    leader and new writes. So the old leader returned a stale value. Confirming each read with a
    quorum would not depend on clocks.`},
}, {
  name: 'bank', title: 'A careful bank', examples: ['cap/bank'], ...SIDES,
  workload: {keys: ACCOUNTS, rate: 6},
  story: 'Cash machines move money between five accounts. At 3 s one of the servers is isolated.',
  question: 'On which side do machines work during the partition?',
  reasons: {1: `A server without a quorum can’t know the current balance, so it declines. No money
    is spent twice.`},
}, {
  name: 'overdraft', title: 'A bank that always pays', examples: ['cap/overdraft'],
  workload: {keys: ACCOUNTS, rate: 30},
  story: `The same bank gets the same partition, but uses the store that always responds. The
    accounts hold 500 in total.`,
  question: 'Does an auditor always find 500, and no account below 0?',
  choices: ['Yes, always', 'No'], outcome: firstPromise,
  reasons: {1: `A transfer is two updates, and they reach the other servers separately. Also, both
    sides of a partition can pay out the same money, and no merge can bring it back.`},
}, {
  name: 'storm', title: 'A retry storm', examples: ['storm/storm'], ...RECOVERY,
  story: `A database can serve 300 requests per second and receives 150. From 3 s to 8 s it is down.
    Each of its thousand clients retries a failed request every second.`,
  reasons: {1: `The retries exceed its capacity. Its queue grows until it works only on requests
    that have already timed out. An overload that sustains itself is called a metastable failure.`},
}, {
  name: 'backoff', title: 'Exponential backoff', examples: ['storm/backoff'], ...RECOVERY,
  story: 'The database crashes again. Now a client waits up to twice as long after each failure.',
  reasons: {0: `Longer waits spread the retries out, so the database can keep up. This is
    exponential backoff. The waits are also random (jitter), so clients don’t retry together.`},
}];
