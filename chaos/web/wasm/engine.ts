// Wraps exports.c in a typed interface. A run is simulated to its end at once, and its state at any
// time can then be queried.
import type {Experiment, Finding, Message, Operation, State, Summary, Value}
  from 'chaos/web/wasm/types';

type Pointer = number;

interface Exports {
  memory: WebAssembly.Memory;
  _initialize(): void;
  allocate(length: number): Pointer;
  create(): Pointer;
  addValue(run: Pointer, parent: Pointer, kind: number, text: Pointer): Pointer;
  addArgument(run: Pointer, text: Pointer): void;
  play(run: Pointer): Pointer;
  destroy(run: Pointer): void;
  bugs(): Pointer;
  summary(run: Pointer): Pointer;
  state(run: Pointer, at: number): Pointer;
  messages(run: Pointer, from: number, until: number): Pointer;
  operations(run: Pointer, from: number, until: number): Pointer;
  verdict(run: Pointer, at: number): Pointer;
  history(run: Pointer): Pointer;
  seek(run: Pointer, at: number, forward: boolean, byMessage: boolean): number;
}

// TypeScript 4.8 lacks this declaration.
declare const DecompressionStream: new (format: 'gzip') => TransformStream<Uint8Array, Uint8Array>;

// These values must match chaos/experiment/document.h.
const SCALAR = 0;
const LIST = 1;
const MAP = 2;
const DEPTH_MAX = 16;

const WASI_BAD_DESCRIPTOR = 8;

function readText(wasm: Exports, text: Pointer): string {
  const bytes = new Uint8Array(wasm.memory.buffer, text);
  return new TextDecoder().decode(bytes.subarray(0, bytes.indexOf(0)));
}

function readJson<T>(wasm: Exports, text: Pointer): T {
  return JSON.parse(readText(wasm, text)) as T;
}

function writeText(wasm: Exports, text: string): Pointer {
  if (/\p{Cc}/u.test(text)) throw new Error('the experiment contains a control character');
  const bytes = new TextEncoder().encode(text);
  const pointer = wasm.allocate(bytes.length);
  new Uint8Array(wasm.memory.buffer).set(bytes, pointer);
  return pointer;
}

function writeValue(wasm: Exports, run: Pointer, parent: Pointer, value: Value, depth = 0): void {
  if (depth > DEPTH_MAX) throw new Error(`nested deeper than ${DEPTH_MAX} lists and maps`);
  if (typeof value !== 'object') {
    wasm.addValue(run, parent, SCALAR, writeText(wasm, String(value)));
    return;
  }
  const list = Array.isArray(value);
  const node = wasm.addValue(run, parent, list ? LIST : MAP, 0);
  for (const [key, item] of Object.entries(value)) {
    if (!list) writeValue(wasm, run, node, key);
    writeValue(wasm, run, node, item, depth + 1);
  }
}

/** A single step goes to the next message or operation, or to the next change of state. */
export type Stride = 'message' | 'change';

export class Run {
  readonly summary: Summary;

  constructor(
    private readonly wasm: Exports,
    private pointer: Pointer,
    readonly experiment: Experiment,
    readonly args: readonly string[],
  ) {
    this.summary = readJson(wasm, wasm.summary(pointer));
  }

  private get run(): Pointer {
    if (this.pointer === 0) throw new Error('this run was freed');
    return this.pointer;
  }

  state(at: number): State {
    return readJson(this.wasm, this.wasm.state(this.run, at));
  }

  /** Returns the messages that are in flight during this interval. */
  messages(from: number, until: number): Message[] {
    return readJson(this.wasm, this.wasm.messages(this.run, from, until));
  }

  operations(from: number, until: number): Operation[] {
    return readJson(this.wasm, this.wasm.operations(this.run, from, until));
  }

  /** Returns a finding for each expectation, based on the history up to this time. */
  verdict(at: number): Finding[] {
    return readJson(this.wasm, this.wasm.verdict(this.run, at));
  }

  next(at: number, stride: Stride): number {
    return this.wasm.seek(this.run, at, true, stride === 'message');
  }

  previous(at: number, stride: Stride): number {
    return this.wasm.seek(this.run, at, false, stride === 'message');
  }

  /** What `sever sim --out` writes to history.jsonl. */
  history(): string {
    return readText(this.wasm, this.wasm.history(this.run));
  }

  free(): void {
    if (this.pointer !== 0) this.wasm.destroy(this.pointer);
    this.pointer = 0;
  }
}

export class Engine {
  /** The values that raftkv's --bug accepts. */
  readonly bugs: string[];

  private constructor(
    private readonly wasm: Exports,
    /** The examples, keyed by their path below examples/, such as "split-brain/three". */
    readonly examples: Readonly<Record<string, Experiment>>,
  ) {
    wasm._initialize();
    this.bugs = readJson(wasm, wasm.bugs());
  }

  static async load(bytes: BufferSource, examples: string): Promise<Engine> {
    // The C library imports WASI calls for printing. These stubs make every call fail.
    const system = new Proxy({}, {get: () => () => WASI_BAD_DESCRIPTOR});
    const made = await WebAssembly.instantiate(bytes, {wasi_snapshot_preview1: system});
    const wasm = made.instance.exports as unknown as Exports;
    return new Engine(wasm, JSON.parse(examples) as Record<string, Experiment>);
  }

  /** Loads the engine from the elements that page.sh embedded in the page. */
  static async fromPage(): Promise<Engine> {
    const data = (id: string): string => document.getElementById(id)?.textContent ?? '';
    const packed = Uint8Array.from(atob(data('sim-module')), (byte) => byte.charCodeAt(0));
    const stream = new Response(packed).body?.pipeThrough(new DecompressionStream('gzip'));
    return Engine.load(await new Response(stream).arrayBuffer(), data('sim-examples'));
  }

  /** Simulates a run, passing `args` to every node. Throws the errors of `sever sim`. */
  play(experiment: Experiment, args: readonly string[] = []): Run {
    const wasm = this.wasm;
    const run = wasm.create();
    try {
      writeValue(wasm, run, 0, experiment);
      for (const argument of args) wasm.addArgument(run, writeText(wasm, argument));
      const refusal = readText(wasm, wasm.play(run));
      if (refusal !== '') throw new Error(refusal);
    } catch (error) {
      wasm.destroy(run);
      throw error;
    }
    return new Run(wasm, run, experiment, args);
  }
}
