/* Computes the bytes per second on each link from severd's counters and severd's clock. */
import {parseLink, type Snapshot} from './snapshot';
import type {Dot} from 'chaos/web/cluster/view';

/** Snapshots that events trigger are too close together to measure a rate. */
const SHORTEST_S = 0.5;
const CROSSING_MS = 2200;

export class Rates {
  private last?: Snapshot;
  private rates = new Map<string, number>();

  add(snapshot: Snapshot): void {
    const elapsed = (snapshot.status.uptime_ns - (this.last?.status.uptime_ns ?? Infinity)) / 1e9;
    if (elapsed < 0 || elapsed >= SHORTEST_S) {
      const before = new Map(this.last?.links.map(({link, bytes}) => [link, bytes]));
      this.rates = new Map(elapsed < 0 ? [] : snapshot.links.map(
        ({link, bytes}) => [link, Math.max(0, bytes - (before.get(link) ?? bytes)) / elapsed]));
      this.last = snapshot;
    }
    for (const {link, open} of snapshot.links) if (!open) this.rates.delete(link);
  }

  of(link: string): number {
    return this.rates.get(link) ?? 0;
  }

  /** The dots show a rate and not single packets. Each factor of 100 adds one dot. */
  dots(nowMs: number): Dot[] {
    return [...this.rates].flatMap(([link, rate]) => {
      const length = Math.ceil(Math.log10(rate + 1) / 2);
      return Array.from({length}, (_, i): Dot => ({link: parseLink(link), look: 'routine',
        label: '', progress: (nowMs / CROSSING_MS + i / length) % 1}));
    });
  }
}
