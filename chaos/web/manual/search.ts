// The search of the manual. It replaces the script of MkDocs, which needs a web server, and which
// takes `--seed` or `expect:` for a syntax error.
interface Section {
  location: string;
  title: string;
  text: string;
}
interface Builder {
  field(name: keyof Section, settings?: {boost: number}): void;
  b(weightOfLength: number): void;
  add(section: Section & {id: number}, settings: {boost: number}): void;
}
interface Index {
  search(query: string): {ref: string}[];
}
declare const sections: Section[];
declare const lunr: ((build: (builder: Builder) => void) => Index) & {
  tokenizer: {separator: RegExp};
};

const RESULTS_MAX = 20;
const EXCERPT_LENGTH = 240;
const SEPARATOR = /[^a-z0-9]+/i;

// The manual ranks above the pages that it links to, such as those for contributors.
function buildIndex(): Index {
  lunr.tokenizer.separator = SEPARATOR;
  return lunr((builder) => {
    builder.field('title');
    builder.field('text');
    builder.b(0.5);
    sections.forEach((section, id) => {
      builder.add({...section, id}, {boost: section.location.includes('/doc/') ? 1 : 0.6});
    });
  });
}

function describe(section: Section): HTMLElement {
  const page = sections.find(({location}) => location.startsWith(section.location.split('#')[0]));
  const result = document.createElement('article');
  result.appendChild(document.createElement('h3')).append(Object.assign(document.createElement('a'), {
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
    const words = input.value.split(SEPARATOR).join(' ').trim();
    const found = words ? index.search(words).slice(0, RESULTS_MAX) : [];
    results.replaceChildren(...found.map(({ref}) => describe(sections[Number(ref)])));
    if (words && !found.length) results.append('Nothing was found. Try other words.');
  };
  input.addEventListener('input', update);
  update();
}

start();
export {};
