/* A run is what sever knows about the nodes that it has started. A plain severd has none. */
import {get, Refusal, request} from './api';

/** A restart is complete only when the node responds. */
const STEP_TIMEOUT_MS = 120_000;

export interface Counts {
  served: number;
  refused: number;
  unanswered: number;
}

export interface RunNode {
  name: string;
  state: 'running' | 'paused' | 'down';
  /** The first port of a node on localhost. */
  port?: number;
  /** The faults that this node cannot have, such as "new-address". */
  refused_faults?: string[];
  leader: boolean;
  minority: boolean;
  role?: string;
  ready?: boolean;
  /** Why the node is not ready, or has no known role. This phrase follows its name. */
  problem?: string;
  /** The step that has stopped or paused the node. */
  step?: string;
  /** How the node has ended by itself. */
  exit?: string;
  exited_in_minority?: boolean;
  shut_down?: boolean;
  disk?: string;
  /** The share of the time in which a slow node runs, such as "10%". */
  cpu?: string;
  requests?: Counts & {reason: string};
}

export interface RunVerdict {
  result: 'pass' | 'fail' | 'unknown' | 'cannot run';
  obstacle?: string;
  is_preliminary: boolean;
  directory: string;
  expectations: {text: string; result: 'pass' | 'fail' | 'unknown'; summary: string;
    headline?: string}[];
}

export interface Run {
  name?: string;
  has_disks?: boolean;
  overloaded?: boolean;
  /** This is empty while the nodes are starting. */
  nodes: RunNode[];
  ended?: boolean;
  verdict?: RunVerdict;
}

/** A plain severd responds with 404, or with 403 to a user who may not control its lab. */
export function getRun(): Promise<Run | undefined> {
  return get<Run>('run').catch((error: unknown) => {
    if (error instanceof Refusal && [403, 404].includes(error.status)) return undefined;
    throw error;
  });
}

export function playStep(step: object): Promise<Response> {
  return request('POST', 'steps', step, AbortSignal.timeout(STEP_TIMEOUT_MS));
}
