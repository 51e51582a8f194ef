// Describes the requests and responses of clients in words.
import {describeCounts, type Fate, type Reply} from 'chaos/web/cluster/requests';
import {count} from 'chaos/web/cluster/units';
import type {Run} from '../wasm/engine';
import type {Operation} from '../wasm/types';

const RECENT_MS = 1000;
/** A shorter wait would only flicker. */
const WAIT_MS = 30;

/** A history records a timed-out read as failed, but it must not be shown as refused. */
export function fateOf({outcome, timed_out}: Operation): Fate {
  if (outcome === 'fail') return timed_out ? 'unknown' : 'refused';
  return outcome === 'unknown' ? 'unknown' : 'ok';
}

function bankDeed(parts: NonNullable<Operation['parts']>): string {
  if (parts.some(([f]) => f !== 'r')) return 'moved money';
  if (parts.length <= 2) return 'found too little money'; // a transfer that ended with its reads
  return `read a total of ${parts.reduce((sum, [, , balance]) => sum + Number(balance), 0)}`;
}

function deed(run: Run, {f, value, parts}: Operation): string {
  const {kind} = run.experiment.workload;
  if (parts) return bankDeed(parts);
  if (f === 'read' && kind === 'set') return `saw ${count(value ?? 0, 'item')}`;
  const verb = {write: 'wrote', cas: 'swapped in', add: 'added', remove: 'removed'}[f] ?? f;
  return `${verb} ${kind === 'set' ? '#' : ''}${value ?? 'nothing'}`;
}

/** Returns a phrase that follows the word "client". */
export function describeOperation(run: Run, operation: Operation): string {
  const {f, value, outcome} = operation;
  if (fateOf(operation) === 'refused') return 'was refused';
  if (outcome === 'mismatch') return 'found another value';
  if (outcome === 'ok') return deed(run, operation);
  return f === 'write' ? `may have written ${value}` : 'got no response';
}

export function tally(operations: Operation[]): string {
  const [ok, refused, unknown] = ['ok', 'refused', 'unknown'].map(
    (fate) => operations.filter((operation) => fateOf(operation) === fate).length);
  return describeCounts(ok, refused, unknown);
}

function replyOne(run: Run, recent: Operation[], all: Operation[], at: number): Reply {
  const last = recent.filter(({began, ended}) => ended <= at || at - began > WAIT_MS).at(-1);
  if (!last) return {fate: 'open', words: 'Client is idle'};
  if (last.ended > at) return {fate: 'open', words: 'Client is waiting'};
  if (last.outcome === 'unknown')
    return {fate: 'unknown', words: 'Outcome is unknown', reason: last.reason};
  const hasNumber = last.outcome === 'ok' && run.experiment.workload.kind === 'register';
  // Next to a newer write, an older correct response would look wrong.
  const past = hasNumber && all.some(({f, outcome, ended}) =>
    f === 'write' && outcome === 'ok' && ended > last.ended && ended <= at);
  return {fate: fateOf(last), past, reason: last.reason, at: hasNumber ? last.ended : undefined,
    words: `${past ? 'Earlier:' : 'Client'} ${describeOperation(run, last)}`};
}

function replyMany(clients: number, recent: Operation[], at: number): Reply {
  const over = recent.filter(({ended}) => ended <= at);
  const served = over.filter((operation) => fateOf(operation) === 'ok').length;
  return {fate: served * 2 >= over.length ? 'ok' : 'refused', waiting: recent.length - over.length,
    words: `${clients} clients: ${served} of ${over.length} requests served in the last second`};
}

/** Returns each server's latest reply, or undefined for a server without clients. */
export function replyAt(run: Run, at: number): (Reply | undefined)[] {
  const recent = run.operations(at - RECENT_MS, at).sort((a, b) => a.began - b.began);
  return run.summary.nodes.map((_, i) => {
    const clients = run.summary.clients.filter((node) => node === i).length;
    const own = recent.filter(({node}) => node === i);
    if (clients === 0) return undefined;
    return clients === 1 ? replyOne(run, own, recent, at) : replyMany(clients, own, at);
  });
}
