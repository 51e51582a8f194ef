/* Sends requests to the severd that served the web UI (API.md). The token is sent only in the
 * Authorization header. It is kept in the tab's session storage, so that it survives a reload. */

export class Refusal extends Error {
  constructor(readonly status: number, message: string) {
    super(message);
  }
}

const TIMEOUT_MS = 15_000;
let token = withStorage((storage) => storage.getItem('token')) ?? '';

/** A browser that blocks site data refuses access to the storage. A reload then asks again. */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(sessionStorage);
  } catch {
    return undefined;
  }
}

/** A header holds bytes, so each byte of the UTF-8 text becomes one character. */
export function setToken(text: string): void {
  token = String.fromCharCode(...new TextEncoder().encode(text.trim()));
  withStorage((storage) => storage.setItem('token', token));
}

export async function request(
  method: string, path: string, body?: object, signal = AbortSignal.timeout(TIMEOUT_MS),
): Promise<Response> {
  const response = await fetch(`v1/${path}`, {
    method, signal, body: JSON.stringify(body), cache: 'no-store',
    credentials: 'omit', // Otherwise the browser would show its own password prompt.
    headers: {'X-Sever-By': 'page', ...token ? {Authorization: `Bearer ${token}`} : {}},
  });
  if (response.ok) return response;
  const answer = await response.json().catch(() => ({})) as {error?: {message: string}};
  throw new Refusal(response.status, answer.error?.message ?? `HTTP ${response.status}`);
}

export async function get<T>(path: string): Promise<T> {
  return await (await request('GET', path)).json() as T;
}

export async function remove(collection: string, name: string): Promise<void> {
  if (name === '.' || name === '..') // The browser would normalize these into another path.
    throw new Error(`A browser cannot put the name "${name}" in a URL. Remove it with severctl.`);
  await request('DELETE', `${collection}/${encodeURIComponent(name)}`);
}

/** Passes on an endless response piece by piece, until it ends or `signal` aborts it. */
export async function stream(
  path: string, signal: AbortSignal, take: (piece: Uint8Array) => void,
): Promise<void> {
  const reader = (await request('GET', path, undefined, signal)).body?.getReader();
  for (let piece; (piece = (await reader?.read())?.value);) take(piece);
}
