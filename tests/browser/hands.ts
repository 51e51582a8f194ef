// These helpers perform user gestures on the cluster picture and wait for their results.
import assert from 'node:assert/strict';
import {along, type Point} from 'chaos/web/cluster/geometry';
import type {Page} from 'tests/browser/rig';

export async function sees(page: Page, selector: string, text?: string | RegExp): Promise<void> {
  await page.locator(selector, {hasText: text}).first().waitFor();
}

export async function seesCuts(page: Page, cables: number): Promise<void> {
  const cut = page.locator('.cable.cut');
  if (cables > 0) await cut.nth(cables - 1).waitFor();
  await cut.nth(cables).waitFor({state: 'detached'});
}

export function card(name: string): string {
  return `.card[data-name="${name}"]`;
}

export function server(name: string): string {
  return `.server[data-name="${name}"]`;
}

export function cable(a: string, b: string): string {
  return `.cable[aria-label^="Link ${a} to ${b}:"]`;
}

export async function centre(page: Page, selector: string): Promise<Point> {
  await page.locator('.ring').first().scrollIntoViewIfNeeded();
  const box = await page.locator(selector).first().boundingBox();
  assert.ok(box, selector);
  return {x: box.x + box.width / 2, y: box.y + box.height / 2};
}

/** Returns a drag path that crosses both links of a server in a three-node cluster. */
export async function across(page: Page, name: string): Promise<Point[]> {
  const [own, ...others] = await Promise.all(
    [...new Set([name, 'n1', 'n2', 'n3'])].map((each) => centre(page, server(each))));
  const [a, b] = others.map((other) => along([own, other], 0.4));
  return [-0.3, 0.5, 1.3].map((part) => along([a, b], part));
}

/** Returns a drag path from a server to `factor` times its distance from the centre. */
export async function outward(page: Page, name: string, factor: number): Promise<Point[]> {
  const from = await centre(page, server(name));
  return [from, along([await centre(page, '.ring'), from], factor)];
}

export async function drag(page: Page, [from, ...way]: Point[]): Promise<void> {
  await page.mouse.move(from.x, from.y);
  await page.mouse.down();
  for (const {x, y} of way) await page.mouse.move(x, y);
  await page.mouse.up();
}

export async function swipe(page: Page, points: Point[]): Promise<void> {
  const screen = await page.context().newCDPSession(page);
  for (const [i, point] of points.entries()) {
    await screen.send('Input.dispatchTouchEvent',
      {type: i ? 'touchMove' : 'touchStart', touchPoints: [point]});
  }
  await screen.send('Input.dispatchTouchEvent', {type: 'touchEnd', touchPoints: []});
}

export async function press(page: Page, label: string): Promise<void> {
  await page.click(`button:text-is("${label}")`);
}

/** Chooses an entry from the menu of a server or cable. */
export async function choose(page: Page, selector: string, label: string): Promise<void> {
  await page.click(selector);
  await page.click(`.menu button:text-is("${label}")`);
}

/** Clicks a download button and returns the path of the saved file. */
export async function download(page: Page, label: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, label)]);
  return file.path();
}
