// Defines the inputs and outputs of the simulator in the browser. Times are fractional milliseconds
// since the clients started, like `at` in a timeline, so the first election has negative times.
// Nodes are indexes into `Summary.nodes`.

/** A value of an experiment's file. Those of the examples are all strings: `nodes: "3"`. */
export type Value = string | number | readonly Value[] | {readonly [key: string]: Value};

/** As in a file: `{at: "3s", isolate: "leader", name: "brain"}`. */
export type Step = Readonly<Record<string, Value>>;

export type Experiment = Readonly<{
  name: string;
  seed?: string | number;
  duration: string;
  cluster: Readonly<Record<string, Value>>;
  workload: Readonly<Record<string, Value>>;
  timeline?: readonly Step[];
  expect: readonly string[];
}>;

export interface Summary {
  system: 'raftkv' | 'apkv';
  nodes: string[];
  /** The node that each client asks. */
  clients: number[];
  /** When the servers were started. */
  begin: number;
  duration: number;
  /** After the last answer, and the last read of a set. */
  end: number;
  /** Why the run ended early ("n1 is down: it can't be paused"); else "". */
  obstacle: string;
  /** One for each step of the timeline. `at` is null for one that was not reached. */
  steps: {
    due: number; at: number | null; name: string; became: string;
    /** The step signalled these nodes. If `stops` is true, it left them paused or down. */
    signalled: string[]; stops: boolean;
  }[];
}

export interface NodeState {
  state: 'running' | 'paused' | 'down';
  /** How far its clock is ahead. */
  clock: number;
  /** A pre-candidate asks whether it could win. A node that is down keeps its last view. */
  role: 'follower' | 'pre-candidate' | 'candidate' | 'leader' | 'replica';
  term: number;
  /** Whom it takes for the leader, and whom it has voted for in this term. */
  leader: number | null;
  vote: number | null;
  /** False: it refuses, because it hears only `hears` nodes (itself included) and needs `needs`.
   * A follower with a leader doesn't count: `hears` is 0. apkv needs 1. */
  serves: boolean;
  hears: number;
  needs: number;
  /** The log, as runs of entries of one term; `commit` entries from its start are committed. */
  log: {term: number; count: number}[];
  commit: number;
  /** Its snapshot covers so many entries. Those that it never had in its log have the term 0. */
  snapshot: number;
  /** It has received so many snapshots since it started. */
  installs: number;
  /** These make up the latest membership that it knows. apkv has none. */
  voters: number[];
  learners: number[];
  /** What its own copy holds under the first keys of the workload; of a set, how many. */
  values: Record<string, number | null>;
}

/** A partition (type "cut") or a fault ("latency", "loss", ...) in force. */
export interface Fault {
  /** For `heal` or `clear`. */
  name: string;
  type: string;
  /** Index into the timeline. */
  step: number;
  links: [from: number, to: number][];
}

export interface State {
  nodes: NodeState[];
  faults: Fault[];
}

export interface Message {
  id: number;
  from: number;
  to: number;
  /** "connect" (tries to reach a node); of apkv "hello", "gossip"; of raftkv "heartbeat",
   * "append", "snapshot", "pre-vote", "vote", "read", "propose", and the answers "append-yes",
   * "append-no", "vote-yes", and so on. */
  kind: string;
  sent: number;
  /** When it arrived or was lost. Equal to `sent` on a link that was cut already. */
  ended: number;
  /** "lost": to a fault. "refused": the node is down. */
  fate: 'arrived' | 'cut' | 'lost' | 'refused';
}

export interface Operation {
  id: number;
  client: number;
  node: number;
  /** As in a history: "read", "write", "cas", "add", "remove", "txn", ... */
  f: string;
  key: string;
  /** What was read or written (null: nothing); of a set that was read, how many elements. */
  value: number | null;
  /** Of a cas. */
  expected: number | null;
  /** Of a transaction: [["r", "k1", 100], ["add", "k2", -5]]. */
  parts?: [f: string, key: string, value: number | number[] | null][];
  began: number;
  /** When the client was answered or gave up: only then is the outcome known. */
  ended: number;
  outcome: 'ok' | 'fail' | 'mismatch' | 'unknown';
  /** The server's words: "NOQUORUM n1 can't reach a majority (...)". */
  reason: string;
}

export interface Finding {
  expectation: string;
  /** Before the end "pass" means so far, and "open" that only the end can tell. */
  verdict: 'pass' | 'fail' | 'unknown' | 'open';
  summary: string;
  /** The few operations that show a failure. */
  evidence: Operation[];
  /** Why no order fits them, of `linearizable`; else "". */
  why: string;
}
