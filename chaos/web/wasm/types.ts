// Defines the inputs and outputs of the simulator in the browser. Times are fractional milliseconds
// since the clients started, like `at` in a timeline, so the first election has negative times.
// Nodes are indexes into `Summary.nodes`.

/** A value in an experiment file. All scalars in the examples are strings, as in `nodes: "3"`. */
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
  /** The node that each client connects to. */
  clients: number[];
  /** When the servers were started. */
  begin: number;
  duration: number;
  /** The time after the last response, including the final read of a set. */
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
  /** The leader that it knows, and its vote in this term. */
  leader: number | null;
  vote: number | null;
  /** False if it refuses requests because it reaches only `hears` nodes (including itself) and
   * needs `needs`. `hears` is 0 for a follower with a leader. apkv needs 1. */
  serves: boolean;
  hears: number;
  needs: number;
  /** The log, as runs of entries of one term; `commit` entries from its start are committed. */
  log: {term: number; count: number}[];
  commit: number;
  /** The number of entries in its snapshot. Entries that were never in its log have term 0. */
  snapshot: number;
  /** The number of snapshots that it has received since it started. */
  installs: number;
  /** These make up the latest membership that it knows. apkv has none. */
  voters: number[];
  learners: number[];
  /** Its local values for the workload's first keys. For a set, the value is its size. */
  values: Record<string, number | null>;
}

/** An active partition (type "cut") or fault ("latency", "loss", ...). */
export interface Fault {
  /** The name that `heal` or `clear` takes. */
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
  /** "lost" means that a fault dropped it, and "refused" that the receiver is down. */
  fate: 'arrived' | 'cut' | 'lost' | 'refused';
}

export interface Operation {
  id: number;
  client: number;
  node: number;
  /** As in a history: "read", "write", "cas", "add", "remove", "txn", ... */
  f: string;
  key: string;
  /** The value read or written, or null. For a read of a set, the number of elements. */
  value: number | null;
  /** The value that a cas expects. */
  expected: number | null;
  /** A transaction's steps, such as [["r", "k1", 100], ["add", "k2", -5]]. */
  parts?: [f: string, key: string, value: number | number[] | null][];
  began: number;
  /** When the client was answered or gave up: only then is the outcome known. */
  ended: number;
  outcome: 'ok' | 'fail' | 'mismatch' | 'unknown';
  /** The server's error message, such as "NOQUORUM n1 can't reach a majority (...)". */
  reason: string;
  timed_out: boolean;
}

export interface Finding {
  expectation: string;
  /** During the run, "pass" is provisional, and "open" means that it is decided at the end. */
  verdict: 'pass' | 'fail' | 'unknown' | 'open';
  summary: string;
  /** The short form of the summary, or "" if it has none. */
  headline: string;
  /** The few operations that show a failure. */
  evidence: Operation[];
  /** For `linearizable`, this explains why no valid order exists. Otherwise it is "". */
  why: string;
}
