// Collects a lab's packets in the browser, and saves them as a pcapng file.
import {bytes} from 'chaos/web/cluster/units';
import {button, notify, save} from 'chaos/web/cluster/widgets';
import {html, one} from 'chaos/web/shared/dom';
import {stream} from './api';

const BYTES_MAX = 64e6;
/** A browser opens six connections to one host, and the page needs some itself. */
const CAPTURES_MAX = 2;
const BLOCK_MIN = 12;
const BYTE_ORDER_MAGIC = 0x1a2b3c4d;

/** Removes the partial last block of a stopped capture, which readers report as corruption. */
async function wholeBlocks(file: Blob): Promise<Blob> {
  const data = new DataView(await file.arrayBuffer());
  let end = 0;
  while (end + BLOCK_MIN <= file.size) {
    const length = data.getUint32(end + 4, data.getUint32(8, true) === BYTE_ORDER_MAGIC);
    if (length < BLOCK_MIN || end + length > file.size) break;
    end += length;
  }
  return file.slice(0, end, 'application/x-pcapng');
}

export async function capture(name: string, query: string): Promise<void> {
  if (one('#captures').childElementCount >= CAPTURES_MAX)
    throw new Error(`The page can run ${CAPTURES_MAX} captures at a time. Stop one first.`);
  const stop = new AbortController();
  const progress = html('span', {class: 'grow'}, name);
  const row = html('li', {}, progress, button('Stop and save', () => stop.abort()));
  const pieces: BlobPart[] = [];
  let size = 0;
  one('#captures').append(row);
  row.scrollIntoView({block: 'nearest'});
  await stream(`capture${query}`, stop.signal, (piece) => {
    pieces.push(piece.slice());
    size += piece.length;
    progress.textContent = `${name}: ${bytes(size)}`;
    if (size >= BYTES_MAX)
      throw new Error(`The capture stopped at ${bytes(BYTES_MAX)}. Use severctl capture for more.`);
  }).catch((error) => stop.signal.aborted || notify(error));
  stop.abort();
  row.remove();
  if (size > 0) save(`${name}.pcapng`, await wholeBlocks(new Blob(pieces)));
}
