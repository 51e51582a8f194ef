// Describes each server's role in words, including why it refuses requests.
import {has} from 'chaos/web/cluster/links';
import {count, list} from 'chaos/web/cluster/units';
import type {Link, Server} from 'chaos/web/cluster/view';
import type {NodeState} from '../wasm/types';

type Role = Omit<Server, 'name'>;

interface Cluster {
  names: string[];
  nodes: NodeState[];
  cuts: Link[];
  /** The leader is sending a snapshot to these servers. */
  restoring: number[];
}

/** Returns the most up-to-date server. Its membership counts as the cluster's. */
export function bestInformed(nodes: NodeState[]): NodeState {
  return nodes.reduce((best, node) => node.commit > best.commit ||
    (node.commit === best.commit && node.voters.length > 0 && best.voters.length === 0)
    ? node : best);
}

function countHeardVoters(cluster: Cluster, self: number): number {
  return cluster.nodes[self].voters.filter((i) => canHear(cluster, self, i)).length;
}

function canHear({names, nodes, cuts}: Cluster, self: number, other: number): boolean {
  return nodes[other].state === 'running' && !has(cuts, [names[other], names[self]]);
}

function leader(cluster: Cluster, self: number): Role {
  const {names, nodes} = cluster;
  const others = (test: (node: NodeState) => boolean) =>
    names.filter((_, i) => i !== self && nodes[i].state === 'running' && test(nodes[i]));
  const rivals = others((node) => node.role === 'leader');
  const followers = others((node) => node.leader === self);
  const [heard, voters] = [countHeardVoters(cluster, self), nodes[self].voters.length];
  const role = (words: string): Role =>
    ({look: 'leader', badge: `leader, term ${nodes[self].term}`, words});
  if (nodes.length === 1) return role('This is the only server. Each dot is a waiting client.');
  if (rivals.length > 0) return role(`Doesn’t know that ${rivals[0]} also leads.`);
  if (heard * 2 <= voters) return role(`Still leads, but reaches only ${heard} of ${voters}.`);
  if (cluster.restoring.length > 0)
    return role(`Sends its snapshot to ${list(cluster.restoring.map((i) => names[i]))}.`);
  if (followers.length === 0) return role('Has no followers yet.');
  return role(`Leads ${followers.length > 2 ? `${followers.length} followers` : list(followers)}.`);
}

function follower(cluster: Cluster, self: number, chief: number): Role {
  const name = cluster.names[chief];
  const words = !canHear(cluster, self, chief) ? `Waits for ${name}, which has gone silent.`
    : cluster.nodes[chief].role !== 'leader' ? `Still thinks ${name} is the leader.`
      : cluster.restoring.includes(self) ? `Is too far behind, and receives ${name}’s snapshot.`
        : `Follows ${name} and copies its log.`;
  return {look: 'plain', badge: 'follower', words};
}

/** Describes a server that is cut off from the leader and gets no votes from its followers. */
function outsider(cluster: Cluster, self: number): Role | undefined {
  const {names, nodes} = cluster;
  const chief = nodes.findIndex(({role, state}) => role === 'leader' && state === 'running');
  if (chief < 0 || canHear(cluster, self, chief)) return undefined;
  const loyal = nodes.some(({leader}, i) =>
    leader === chief && canHear(cluster, self, i) && canHear(cluster, i, chief));
  return loyal ? {look: 'refusing', badge: 'refuses',
    words: `Can’t hear ${names[chief]}, which still leads the others.`} : undefined;
}

function leaderless(cluster: Cluster, self: number): Role {
  const {names, nodes} = cluster;
  const {serves, hears, needs, role, vote, term, voters} = nodes[self];
  if (!serves && hears < needs) {
    const late = countHeardVoters(cluster, self) >= needs;
    const why = hears > 1 ? `Hears only ${count(hears - 1, 'other')}${late ? ' in time' : ''}`
      : late ? 'Hears nobody in time' : 'Is isolated';
    return {look: 'refusing', badge: 'refuses',
      words: `${why}. A quorum is ${needs} of ${voters.length}.`};
  }
  if (role !== 'follower')
    return {look: 'asking', badge: 'candidate', words: `Needs ${needs} votes to be leader.`};
  const voted = vote === null || vote === self ? '' : ` Voted for ${names[vote]} in term ${term}.`;
  return {look: 'plain', badge: 'waits', words: `Has no leader.${voted}`};
}

function replica(cluster: Cluster, self: number): Role {
  const silent = cluster.names.filter((_, i) => !canHear(cluster, self, i));
  return {look: 'plain', badge: 'serves', words: silent.length > 0
    ? `Keeps serving without ${list(silent)}.` : 'Responds first, and replicates later.'};
}

export function describeRole(cluster: Cluster, self: number): Role {
  const node = cluster.nodes[self];
  if (node.state === 'down')
    return {look: 'down', badge: 'down', words: 'Its disk keeps its data.'};
  if (node.state === 'paused')
    return {look: 'paused', badge: 'paused', words: 'Is frozen. Its messages are queued.'};
  if (node.role === 'replica') return replica(cluster, self);
  if (node.role === 'leader') return leader(cluster, self);
  const {voters, learners} = bestInformed(cluster.nodes);
  if (learners.includes(self))
    return {look: 'learner', badge: 'learner', words: cluster.restoring.includes(self)
      ? 'Receives a snapshot, and has no vote yet.' : 'Copies the log, and has no vote yet.'};
  if (voters.length > 0 && !voters.includes(self))
    return {look: 'spare', badge: 'not a member',
      words: node.log.length > 0 ? 'Was removed from the cluster.' : 'Waits to be added.'};
  if (node.leader !== null) return follower(cluster, self, node.leader);
  return outsider(cluster, self) ?? leaderless(cluster, self);
}
