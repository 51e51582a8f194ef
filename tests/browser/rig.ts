// Tests in headless Chromium, with real mouse and keyboard events. A file names its tests with
// test(); they run in that order and report as cmocka's do, which is what the runner counts.
// An error in a page's script fails the test, and so does a request that would leave the machine.
import assert from 'node:assert/strict';
import {existsSync, mkdtempSync, readFileSync, rmSync} from 'node:fs';
import {createRequire} from 'node:module';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import {pathToFileURL} from 'node:url';
import type {Browser, BrowserType, Page} from 'playwright-core';

export type {Page};
export interface View {
  dark?: boolean;
  phone?: boolean;
  laptop?: boolean;
  scripts?: boolean;
  reducedMotion?: boolean;
}

/** The root of the sources. */
export const source = resolve(process.env.SEVER_SOURCE_DIR ?? '.');
/** A temporary directory, which is removed at the end unless SEVER_KEEP is set. */
export const directory = mkdtempSync(join(tmpdir(), 'sever-browser-'));

const tests = new Map<string, () => Promise<void> | void>();
const problems: string[] = [];
let browser: Browser | undefined;

export function test(name: string, body: () => Promise<void> | void): void {
  tests.set(name, body);
}

/** The path of a program that was built. */
export function program(name: string): string {
  return resolve(process.env.SEVER_BIN_DIR ?? 'build/bin', name);
}

/** Disabled Chromium features. The first four load internal pages in every window, which costs a
 * second of CPU time. This list replaces Playwright's, so the rest repeats its entries. */
const UNWANTED = ['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup', 'InitialWebUI',
  'PreloadTopChromeWebUI', 'MediaRouter', 'DialMediaRouteProvider', 'GlobalMediaControls',
  'CertificateTransparencyComponentUpdater', 'Translate', 'LensOverlay', 'HttpsUpgrades',
  'PaintHolding', 'DestroyProfileOnBrowserClose'];

function findBrowser(): string {
  const names = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];
  const directories = (process.env.PATH ?? '').split(':');
  const found = names.flatMap((name) => directories.map((path) => resolve(path, name)))
    .find((path) => existsSync(path));
  assert.ok(found, `PATH has none of ${names.join(', ')}: install one, or set CHROMIUM`);
  return found;
}

function launch(): Promise<Browser> {
  const load = createRequire(join(source, 'build/node/'));
  return (load('playwright-core') as {chromium: BrowserType}).chromium.launch({
    executablePath: process.env.CHROMIUM ?? findBrowser(),
    chromiumSandbox: process.getuid?.() !== 0,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
      '--disable-component-update', '--disable-sync', `--disable-features=${UNWANTED.join()}`],
  });
}

/** Opens an address, or a file by its absolute path. The page is closed when the test ends. */
export async function open(address: string, view: View = {}): Promise<Page> {
  browser ??= await launch();
  const page = await browser.newPage({
    viewport: view.phone ? {width: 390, height: 844} :
      view.laptop ? {width: 1366, height: 768} : {width: 1200, height: 900},
    hasTouch: view.phone,
    colorScheme: view.dark ? 'dark' : 'light',
    javaScriptEnabled: view.scripts ?? true,
    reducedMotion: view.reducedMotion ? 'reduce' : 'no-preference',
  });
  page.setDefaultTimeout(90_000);
  page.on('pageerror', (error) => problems.push(error.stack ?? error.message));
  await page.route((url) => !['', '127.0.0.1', 'localhost'].includes(url.hostname), (route) => {
    problems.push(`the page asked for ${route.request().url()}`);
    return route.abort();
  });
  await page.goto(address.startsWith('/') ? pathToFileURL(address).href : address);
  return page;
}

/** Asserts that the page needs no horizontal scrolling. */
export async function expectFits(page: Page): Promise<void> {
  const excess = await page.evaluate(() =>
    document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.equal(excess, 0, `the page is ${excess} pixels too wide`);
}

async function luminance(page: Page, selector: string, property: string): Promise<number> {
  const colour = await page.locator(selector).first().evaluate(
    (element, name) => getComputedStyle(element).getPropertyValue(name), property);
  const [red, green, blue] = (colour.match(/\d+/g) ?? []).map((part) => Number(part) / 255)
    .map((part) => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

/** Returns the contrast with the background. WCAG 2 requires 4.5 for text and 3 for lines. */
export async function contrast(page: Page, selector: string, property: string): Promise<number> {
  const ratio = (await luminance(page, selector, property) + 0.05) /
    (await luminance(page, 'body', 'background-color') + 0.05);
  return Math.max(ratio, 1 / ratio);
}

async function passes(name: string, body: () => Promise<void> | void): Promise<boolean> {
  console.log(`[ RUN      ] ${name}`);
  try {
    await body();
    assert.deepEqual(problems, []);
    console.log(`[       OK ] ${name}`);
    return true;
  } catch (error) {
    console.log(error, ...problems, `\n[  FAILED  ] ${name}`);
    return false;
  } finally {
    for (const context of browser?.contexts() ?? []) await context.close();
    problems.length = 0;
  }
}

/** Skips the test if tests/npm-install.sh has left a reason, and returns whether it has. */
function skips(name: string): boolean {
  const file = join(source, 'build/node/skipped');
  if (!existsSync(file)) return false;
  const reason = readFileSync(file, 'utf8').trim();
  console.log(`[ RUN      ] ${name}\n[  REASON  ] ${reason}\n[  SKIPPED ] ${name}`);
  return true;
}

async function runAll(): Promise<void> {
  const filter = process.env.CMOCKA_TEST_FILTER ?? '';
  const chosen = [...tests].filter(([name]) => name.includes(filter) && !skips(name));
  const failed: string[] = [];
  for (const [name, body] of chosen) if (!await passes(name, body)) failed.push(name);
  await browser?.close();
  if (process.env.SEVER_KEEP) console.log(`kept: ${directory}`);
  else rmSync(directory, {recursive: true});
  console.log(`[  PASSED  ] ${chosen.length - failed.length} test(s).`);
  if (failed.length === 0) return;
  console.log(`[  FAILED  ] ${failed.length} test(s), listed below:\n${failed.join('\n')}`);
  process.exitCode = 1;
}

setImmediate(() => void runAll()); // This runs after the file has registered its tests.
