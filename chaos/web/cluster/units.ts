// Formats numbers and lists for display.

function scaled(value: number, units: [size: number, name: string][]): string {
  const [size, name] = units.find(([least]) => value >= least) ?? units[units.length - 1];
  return `${Number((value / size).toPrecision(3))} ${name}`;
}

export function span(ms: number): string {
  return scaled(ms, [[3_600_000, 'h'], [60_000, 'min'], [1000, 's'], [1, 'ms']]);
}

export function bytes(amount: number): string {
  return scaled(amount, [[1e9, 'GB'], [1e6, 'MB'], [1000, 'kB'], [1, 'B']]);
}

export function seconds(ms: number, decimals = 1): string {
  return `${(ms / 1000).toFixed(decimals)} s`;
}

export function offset(ms: number): string {
  return `${span(Math.abs(ms))} ${ms < 0 ? 'behind' : 'ahead'}`;
}

export function count(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

export function list(names: string[]): string {
  return [names.slice(0, -1).join(', '), ...names.slice(-1)].filter(Boolean).join(' and ');
}
