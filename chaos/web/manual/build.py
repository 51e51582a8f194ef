"""Builds the manual as a web site with MkDocs, and fails if a link is broken.

Usage: build.py SEARCH_SCRIPT DIRECTORY

The tables of the manual's index become the menu. The site also gets every file that a page links
to, so it needs neither the repository nor a network. It works from a file: URL too."""
import html
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Iterator

INDEX = Path('chaos/doc/README.md')
THEME = Path(__file__).resolve().with_name('theme')
KEYWORDS = THEME.with_name('keywords.txt')
LINK = r'\]\(([^ ):#]*)(#[^ )]*)?\)'
CODE = r'^```.*?^```$|`[^`\n]+`'
PICTURES = '.png', '.svg'


def find_place(source: Path) -> Path:
    """MkDocs ignores the names that begin with a dot."""
    if source == INDEX:
        return Path('index.md')
    if source == Path('README.md'):
        return Path('overview.md')
    place = Path(*(part.lstrip('.') for part in source.parts))
    return place if source.suffix in ('.md', *PICTURES) else Path('files', f'{place}.md')


def resolve(page: Path, name: str) -> Path:
    target = Path(os.path.normpath((page if page.is_dir() else page.parent) / name))
    if not target.exists() or target.is_absolute() or '..' in target.parts:
        sys.exit(f'{page}: the link to {name} is broken')
    return target / 'README.md' if (target / 'README.md').exists() else target


def render(source: Path, linked: list[Path]) -> str:
    """Returns a file's page, and adds the files that it links to."""
    def rewrite(link: re.Match[str]) -> str:
        if link[1] is None:
            return link[0]
        linked.append(resolve(source, link[1]) if link[1] else source)
        anchor = re.sub('-+', '-', link[2] or '')  # Unlike GitHub, MkDocs joins hyphens.
        return f']({os.path.relpath(find_place(linked[-1]), find_place(source).parent)}{anchor})'

    if source.is_dir():
        names = sorted(path.name for path in source.glob('[!._]*'))
        text = f'# {source}\n\n' + ''.join(f'- [{name}]({name})\n' for name in names)
    elif source.suffix == '.md':
        text = source.read_text()
    else:
        return f'# {source}\n\n<pre><code>{html.escape(source.read_text())}</code></pre>\n'
    text = re.sub(f'{CODE}|{LINK}', rewrite, text, flags=re.M | re.S)
    # MkDocs accepts only a language after a fence, and shows the backslash of a bar in code.
    text = re.sub(r'^(```\w+) .*', r'\1', text, flags=re.M)
    return re.sub(r'^\|.*', lambda row: row[0].replace('\\|', '|'), text, flags=re.M)


def copy_pages(directory: Path) -> None:
    linked = [INDEX]
    while linked:
        source = linked.pop()
        place = directory / find_place(source)
        place.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix in PICTURES:
            shutil.copy(source, place)
        elif not place.exists():
            place.write_text(render(source, linked))


def list_menu() -> Iterator[dict[str, object]]:
    yield {'Contents': 'index.md'}
    for section in re.split(r'^#+ ', INDEX.read_text(), flags=re.M):
        cells = ' '.join(re.findall(r'^\|([^|]*)', section, re.M))
        if pages := [{title: str(find_place(resolve(INDEX, name)))}
                     for title, name, anchor in re.findall(r'\[([^]]*)' + LINK, cells)
                     if not anchor]:
            yield {section.splitlines()[0]: pages}


def find_broken_links(site: Path) -> Iterator[str]:
    """MkDocs does not check anchors."""
    pages = {page.resolve(): page.read_text() for page in site.rglob('*.html')}
    for page, text in pages.items():
        for name, anchor in re.findall(r'<a href="([^":#]*)#([^"]+)"', text):
            target = (page.parent / name).resolve() if name else page
            if f'id="{anchor}"' not in pages.get(target, ''):
                yield f'{page.relative_to(site)}: the link to {name}#{anchor} is broken'


def attach_keywords(sections: list[dict[str, str]]) -> None:
    named = {section['location'].split('/doc/')[-1].replace('.html#', '.md#'): section
             for section in sections}
    for number, line in enumerate(KEYWORDS.read_text().splitlines(), 1):
        if line and not line.startswith('#'):
            name, _, phrases = line.partition(' ')
            if name not in named:
                sys.exit(f'{KEYWORDS}:{number}: the section {name} does not exist; '
                         'correct or remove this line')
            named[name]['keywords'] += f' {phrases}'


def install_search(script: Path, directory: Path) -> None:
    """A page from a file: URL cannot fetch the sections, so they become a script."""
    sections = [{**section, 'title': html.unescape(section['title']), 'keywords': ''} for section
                in json.loads((directory / 'search_index.json').read_text())['docs']
                if '#' in section['location'] and not section['location'].startswith('files/')]
    attach_keywords(sections)
    (directory / 'sections.js').write_text(f'const sections = {json.dumps(sections)};\n')
    shutil.copy(script, directory / 'main.js')
    for unused in 'search_index.json', 'worker.js':
        (directory / unused).unlink()


def main(script: Path, site: Path) -> None:
    with tempfile.TemporaryDirectory() as directory:
        copy_pages(Path(directory, 'docs'))
        Path(directory, 'mkdocs.yml').write_text(json.dumps({
            'site_name': 'Sever', 'site_dir': str(site), 'nav': list(list_menu()),
            'theme': {'name': None, 'custom_dir': str(THEME), 'static_templates': ['search.html']},
            'use_directory_urls': False, 'markdown_extensions': [{'toc': {'permalink': True}}]}))
        built = subprocess.run(['mkdocs', 'build', '--strict'], cwd=directory, text=True,
                               capture_output=True)
    if problems := built.stderr if built.returncode else '\n'.join(find_broken_links(site)):
        sys.exit(problems)
    install_search(script, site / 'search')
    print(f'The manual is built. Open {site}/index.html in a browser.')


main(Path(sys.argv[1]), Path(sys.argv[2]).resolve())
