// Writes a run as shell commands. Its steps may come from an untrusted link, so all values are
// quoted for both YAML and the shell.
import type {Experiment, Value} from 'chaos/web/wasm/types';

const FILE = 'scene.yaml';

function scalar(text: string): string {
  if (/^(--?)?\w([\w .%-]*[\w%])?$/.test(text) && text !== 'null') return text;
  const escape = (unit: string): string =>
    `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replace(/[^ -~]/g, escape);
}

function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

function items(value: Exclude<Value, string | number>): string[] {
  if (isList(value)) return value.map(inline);
  return Object.entries(value).map(([key, item]) => `${scalar(key)}: ${inline(item)}`);
}

function inline(value: Value): string {
  if (typeof value !== 'object') return scalar(String(value));
  const inside = items(value).join(', ');
  return isList(value) ? `[${inside}]` : `{${inside}}`;
}

function section([key, value]: [string, Value]): string {
  const lines = typeof value === 'object' ? items(value) : [];
  if (lines.length === 0) return `${scalar(key)}: ${inline(value)}\n`;
  const indent = isList(value) ? '  - ' : '  ';
  return `${scalar(key)}:\n${lines.map((line) => `${indent}${line}\n`).join('')}`;
}

function word(text: string): string {
  return /^[\w%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** `file` writes the experiment; `sim` plays the same run; `run` plays it with real processes. */
export function terminal(
  experiment: Experiment,
  args: readonly string[],
): {file: string; sim: string; run: string} {
  const rest = [FILE, ...(args.length > 0 ? ['--'] : []), ...args].map(word).join(' ');
  return {
    file: `cat > ${FILE} <<'END'\n${Object.entries(experiment).map(section).join('')}END`,
    sim: `sever sim ${rest}`,
    run: `sever run ${rest}`,
  };
}
