/* Follows the counters of a run's requests, to say how each node responds now and in the past. */
import type {Timeline} from 'chaos/web/cluster/lanes';
import {describeCounts, type Fate, type Reply} from 'chaos/web/cluster/requests';
import type {Counts, RunNode} from './run';

const TIMELINE_MS = 45_000;
/** An older response no longer describes a node. */
const RECENT_MS = 2500;

interface Sample {
  at: number;
  troubled: boolean;
  /** The requests of each node that have ended since the previous sample. */
  counts: Counts[];
}

function total({served, refused, unanswered}: Counts): number {
  return served + refused + unanswered;
}

function fateOf(counts: Counts): Fate {
  return counts.served * 2 > total(counts) ? 'ok'
    : counts.refused >= counts.unanswered ? 'refused' : 'unknown';
}

export function tally(nodes: RunNode[]): string {
  const sum = (key: keyof Counts) => nodes.reduce((n, node) => n + (node.requests?.[key] ?? 0), 0);
  return describeCounts(sum('served'), sum('refused'), sum('unanswered'));
}

export class Requests {
  private nodes: RunNode[] = [];
  private samples: Sample[] = [];
  private confirmedAt = 0;

  add(at: number, nodes: RunNode[], troubled: boolean): void {
    const counts = nodes.map(({requests}, i) => {
      const before = this.nodes[i]?.requests;
      const since = (key: keyof Counts) => requests && before ? requests[key] - before[key] : 0;
      return {served: since('served'), refused: since('refused'), unanswered: since('unanswered')};
    });
    this.nodes = nodes;
    this.samples = [...this.samples.filter((sample) => sample.at > at - TIMELINE_MS),
      {at, troubled, counts}];
  }

  /** Call this if the last sample came with a new snapshot. The faults are polled less often than
   * the counters, so a new fault may have begun at any sample since the previous snapshot. */
  confirmFaults(): void {
    const recent = this.samples.filter(({at}) => at > this.confirmedAt);
    if (recent.at(-1)?.troubled) for (const sample of recent) sample.troubled = true;
    this.confirmedAt = this.now;
  }

  /** Describes the node's latest responses, unless Sever sends it no requests. */
  replyOf(node: RunNode): Reply | undefined {
    if (!node.requests) return undefined;
    const index = this.nodes.findIndex(({name}) => name === node.name);
    const recent = this.samples.filter(({at}) => at > this.now - RECENT_MS)
      .flatMap((sample) => sample.counts[index] ?? []).filter(total);
    // A node that serves only reads must not flicker between serving and refusing.
    const mixed = recent.filter(({served, refused}) => served > 0 && refused > 0);
    const counts = (mixed.length > 1 && node.state === 'running' ? mixed : recent).at(-1);
    if (!counts) return {fate: 'open', words: 'No recent response'};
    const fate = fateOf(counts);
    const reason = counts.unanswered === 0 ? node.requests.reason : ''; // It may be a timeout's.
    if (counts.served === total(counts)) return {fate, words: 'Serves requests'};
    const words = counts.served > 0 ? `Serves ${counts.served} of ${total(counts)} requests`
      : fate === 'unknown' ? 'Requests get no response'
        : node.state === 'down' || !reason ? 'Requests are refused' : `Refuses: ${reason}`;
    return {fate, words, reason, servesSome: recent.some(({served}) => served > 0)};
  }

  timeline(): Timeline {
    const {now, samples} = this;
    const begin = samples.at(0)?.at ?? now;
    return {
      labels: this.nodes.filter(({requests}) => requests).map(({name}) => `client at ${name}`),
      begin, now, end: begin + TIMELINE_MS, moments: samples,
      responses: samples.flatMap(({at, counts}) => counts.filter((_, i) => this.nodes[i]?.requests)
        .flatMap((own, lane) => total(own) > 0 ? [{at, lane, fate: fateOf(own)}] : [])),
    };
  }

  private get now(): number {
    return this.samples.at(-1)?.at ?? 0;
  }
}
