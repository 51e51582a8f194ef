// Defines what the picture shows, and the interface of its source: the simulator or severd.

/** A one-way connection between two named nodes. */
export type Link = readonly [from: string, to: string];
/** A pair of links in opposite directions. */
export type Cable = readonly [string, string];

export interface Server {
  name: string;
  look: 'plain' | 'leader' | 'asking' | 'refusing' | 'paused' | 'down' | 'client' | 'learner'
    | 'spare';
  /** It does not count towards a majority. */
  hasNoVote?: boolean;
  /** Its role, in a word or two. */
  badge: string;
  /** What it does and why, in a sentence. */
  words: string;
  /** A few letters below its name. */
  caption?: string;
  /** How many clients wait for it, drawn as a crowd. */
  crowd?: number;
}

export interface View<S extends Server = Server> {
  servers: S[];
  cables: Cable[];
  cuts: Link[];
  faults: {links: Link[]; label: string}[];
  /** A line shows where to draw to cut this server off. */
  suggested?: string;
}

/** A message on its way. */
export interface Dot {
  link: Link;
  /** From 0 at the sender to 1 at the receiver. */
  progress: number;
  look: 'routine' | 'data' | 'snapshot' | 'vote' | 'lost';
  label: string;
}

/** A row of a menu: buttons by their labels. */
export interface Choices {
  title: string;
  buttons: [label: string, act: () => void][];
}

export interface Source {
  cut(links: Link[]): void;
  mend(links: Link[]): void;
  slow(cable: Cable, ms: number): void;
  lose(cable: Cable, percent: number): void;
  /** Ends the faults of a cable. */
  clear(cable: Cable): void;
  setClock(server: string, offsetMs: number): void;
  /** The menus leave out a fault that a server cannot have. */
  refuses?(server: string, fault: 'clock' | 'loss'): boolean;
  /** Returns the menu entries that are specific to this source. */
  serverChoices(server: string): Choices[];
  cableChoices(cable: Cable): Choices[];
}
