// Gets a URL with fetch, https or http2, and ignores the status.
import { connect } from 'node:http2';
import { get } from 'node:https';

const [way, url] = process.argv.slice(2);
if (way === 'fetch') {
  await (await fetch(url)).text();
} else if (way === 'https') {
  get(url, (response) => response.resume());
} else {
  const session = connect(url);
  session.request().on('end', () => session.close()).resume();
}
