// The search of the manual. It replaces the script of MkDocs, which needs a web server, and which
// takes `--seed` or `expect:` for a syntax error.
interface Section {
  location: string;
  title: string;
  text: string;
  keywords: string;
}
interface Builder {
  field(name: keyof Section, settings?: {boost: number}): void;
  b(weightOfLength: number): void;
  add(section: Section & {id: number}, settings: {boost: number}): void;
}
interface Index {
  search(query: string): {ref: string; score: number}[];
}
declare const sections: Section[];
declare const lunr: ((build: (builder: Builder) => void) => Index) & {
  tokenizer: {separator: RegExp};
};

const RESULTS_MAX = 20;
const EXCERPT_LENGTH = 240;
const SEPARATOR = /[^a-z0-9]+/i;
const KEYWORD_WEIGHT = 2;

// The manual ranks above its appendices, and above other pages, such as those for contributors.
function weigh({location}: Section): number {
  return /\/doc\/(?!APPENDIX|JSON|STATUS)/.test(location) ? 1 : 0.75;
}

function buildIndex(): Index {
  lunr.tokenizer.separator = SEPARATOR;
  return lunr((builder) => {
    builder.field('title');
    builder.field('text');
    builder.field('keywords', {boost: KEYWORD_WEIGHT});
    builder.b(0.5);
    sections.forEach((section, id) => {
      builder.add({...section, id}, {boost: weigh(section)});
    });
  });
}

function rank(index: Index, words: string[]): Section[] {
  const totals = new Map<string, number>();
  for (const word of words) {
    for (const {ref, score} of index.search(word)) totals.set(ref, (totals.get(ref) ?? 0) + score);
  }
  return [...totals].sort((a, b) => b[1] - a[1]).map(([ref]) => sections[Number(ref)]);
}

function describe(section: Section): HTMLElement {
  const page = sections.find(({location}) => location.startsWith(section.location.split('#')[0]));
  const result = document.createElement('article');
  const heading = result.appendChild(document.createElement('h3'));
  heading.append(Object.assign(document.createElement('a'), {
    href: section.location,
    textContent: page && page !== section ? `${page.title}: ${section.title}` : section.title,
  }));
  result.appendChild(document.createElement('p')).append(section.text.slice(0, EXCERPT_LENGTH));
  return result;
}

function start(): void {
  const input = document.querySelector<HTMLInputElement>('#query');
  const results = document.querySelector('#results');
  if (!input || !results) return;
  input.value = new URLSearchParams(location.search).get('q') ?? '';
  const index = buildIndex();
  const update = (): void => {
    const words = input.value.toLowerCase().split(SEPARATOR).filter(Boolean);
    const found = rank(index, words).slice(0, RESULTS_MAX);
    results.replaceChildren(...found.map(describe));
    if (words.length && !found.length) results.append('Nothing was found. Try other words.');
  };
  input.addEventListener('input', update);
  update();
}

start();
export {};
