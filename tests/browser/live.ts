// Starts the programs that serve the web UI, and performs the README's demonstration.
import {type ChildProcessWithoutNullStreams, spawn} from 'node:child_process';
import {once} from 'node:events';
import {type AddressInfo, createServer} from 'node:net';
import {join} from 'node:path';
import {along} from 'chaos/web/cluster/geometry';
import {card, centre, drag, sees, seesCuts, server} from 'tests/browser/hands';
import {directory, open, type Page, program, source} from 'tests/browser/rig';

/** Calls `body` with the first URL that the child prints, and then stops the child. */
export async function withChild(
  child: ChildProcessWithoutNullStreams,
  body: (url: string) => Promise<void>,
): Promise<void> {
  const ended = once(child, 'exit');
  let output = '';
  const url = await new Promise<string>((resolve, reject) => {
    child.on('exit', () => reject(new Error(output)));
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text) => {
        const found = /(http:[^\s,]+)[\s,]/.exec(output += text);
        if (found) resolve(found[1]);
      });
    }
  });
  try {
    await body(url);
  } finally {
    child.kill();
    await ended;
  }
}

export async function freePort(): Promise<number> {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const {port} = listener.address() as AddressInfo;
  await once(listener.close(), 'close');
  return port;
}

/** Cuts n4 and n5 off with one stroke of the mouse, and calls `body` once they have exited. */
export async function withShutdown(
  body: (page: Page, wrap: ChildProcessWithoutNullStreams) => Promise<void>,
): Promise<void> {
  const port = String(await freePort());
  const wrap = spawn(program('sever'), ['wrap', join(source, 'examples/split-brain/shutdown.yaml'),
    '--page', port, '--load', '--out', join(directory, 'shutdown'),
    '--', '--election-timeout', '1s']); // A busy machine must not make the majority exit.
  await withChild(wrap, async (url) => {
    const page = await open(url, {reducedMotion: true, laptop: true});
    await sees(page, '.server.leader');
    for (const name of ['n4', 'n5']) await sees(page, card(name), 'Serves');
    const between = async (a: string, b: string) =>
      along([await centre(page, server(a)), await centre(page, server(b))], 0.5);
    const [from, to] = [await between('n3', 'n4'), await between('n5', 'n1')];
    await drag(page, [-0.2, 0.45, 1.2].map((part) => along([from, to], part)));
    await seesCuts(page, 6);
    for (const name of ['n4', 'n5']) await sees(page, card(name), 'shut itself down');
    await body(page, wrap);
  });
}
