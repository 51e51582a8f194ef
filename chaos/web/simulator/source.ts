// Turns the picture's gestures and menu choices into moves.
import {has, touches, without} from 'chaos/web/cluster/links';
import {VERBS} from 'chaos/web/cluster/menu';
import type {Cable, Link, Source} from 'chaos/web/cluster/view';
import type {Player} from './player';
import {faultsOf} from './view';

/** Returns moves that cut the links, grouping servers that lose the same neighbours. */
function cutMoves(links: Link[]): string[] {
  if (links.length === 0) return [];
  const [from, to] = links[0];
  const isCable = (a: string, b: string) => has(links, [a, b]) && has(links, [b, a]);
  if (!isCable(from, to)) return [`cut-one-way:${from}:${to}`, ...cutMoves(links.slice(1))];
  const names = [...new Set(links.flat())].sort();
  const far = names.filter((name) => isCable(from, name));
  const near = names.filter((name) => far.every((other) => isCable(name, other)));
  const rest = links.filter((link) =>
    ![near, far].every((group) => link.some((end) => group.includes(end))));
  return [`cut:${near.join('.')}:${far.join('.')}`, ...cutMoves(rest)];
}

/** Returns the moves that end all active faults. */
export function repairMoves({runs: [run], moveTime}: Player): string[] {
  const {faults, nodes} = run.state(moveTime);
  return [
    ...faults.some(({type}) => type === 'cut') ? ['heal:all'] : [],
    ...faults.some(({type}) => type !== 'cut') || nodes.some(({clock}) => clock !== 0)
      ? ['clear:all'] : [],
    ...nodes.flatMap(({state}, i) =>
      state === 'running' ? [] : [`${VERBS[state][0].toLowerCase()}:${run.summary.nodes[i]}`]),
  ];
}

/** All stores get the same moves, so the active faults are read from the first run. */
export function simulatorSource(player: Player): Source {
  const state = () => player.runs[0].state(player.moveTime);
  const faults = (...types: string[]) =>
    faultsOf(player.runs[0], state()).filter(({type}) => types.includes(type));
  const clearMoves = (cable: Cable, ...types: string[]) =>
    faults(...types).filter(({links}) => touches(links, cable)).map(({name}) => `clear:${name}`);
  return {
    cut: (links) => player.act(...cutMoves(links)),
    mend: (links) => player.act(...faults('cut').flatMap((cut) => {
      const rest = without(cut.links, links);
      return rest.length < cut.links.length ? [...cutMoves(rest), `heal:${cut.name}`] : [];
    })),
    slow: (cable, ms) =>
      player.act(...clearMoves(cable, 'latency'), `delay:${cable.join(':')}:${ms}`),
    lose: (cable, percent) =>
      player.act(...clearMoves(cable, 'loss'), `loss:${cable.join(':')}:${percent}`),
    clear: (cable) => player.act(...clearMoves(cable, 'latency', 'loss')),
    setClock: (name, ms) => player.act(`clock:${name}:${ms}`),
    serverChoices: (name) => [{
      title: 'Process',
      buttons: VERBS[state().nodes[player.runs[0].summary.nodes.indexOf(name)].state]
        .map((verb) => [verb, () => player.act(`${verb.toLowerCase()}:${name}`)]),
    }],
    cableChoices: () => [],
  };
}
