"""Checks that the documents and comments refer only to what the source tree contains.

references.py links      checks the relative links and anchors of the Markdown documents
references.py paths      checks the paths in their backquotes and in the comments of the sources
references.py diagram    compares ARCHITECTURE.md with the directories and their module.mk files"""
import fnmatch
import os
import pathlib
import re
import sys

TOPS = '.ci', '.github', 'chaos', 'ctl', 'examples', 'proxy', 'tests'
ARCHITECTURE = pathlib.Path('.github/ARCHITECTURE.md')
# Strings and characters are matched too, so that a comment marker inside them is skipped.
C_COMMENT = r'''"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|(/\*.*?\*/|//[^\n]*)'''
SCRIPT_COMMENT = r'((?<!\S)#[^\n]*|\A""".*?""")'
COMMENTS = {**dict.fromkeys(['.c', '.h', '.ts'], C_COMMENT),
            **dict.fromkeys(['.py', '.sh', '.mk', '.awk', '.yaml', 'Makefile'], SCRIPT_COMMENT)}

os.chdir(os.environ['SEVER_SOURCE_DIR'])
TREE = [pathlib.Path('README.md'), pathlib.Path('Makefile'),
        *(path for top in TOPS for path in sorted(pathlib.Path(top).rglob('*')))]
DOCUMENTS = [path for path in TREE if path.suffix == '.md']


def prose(path):
    return re.sub(r'^```.*?^```$', '', path.read_text(), flags=re.M | re.S)


def check_links():
    anchors = {path.resolve(): {re.sub(r'[^\w -]', '', heading.lower()).replace(' ', '-')
                                for heading in re.findall(r'^#+ (.*)$', prose(path), re.M)}
               for path in DOCUMENTS}
    for document in DOCUMENTS:
        for link in re.findall(r'\]\(([^ ):]+)\)', prose(document)):
            name, _, anchor = link.partition('#')
            target = (document.parent / name if name else document).resolve()
            yield (target.exists() and (not anchor or anchor in anchors.get(target, ())),
                   f'{document}: the link {link} is broken')


def named_paths(file):
    """Returns the words that begin with a top-level directory, or name a C file or a document."""
    if file.suffix == '.md':
        passages = re.findall('`([^`]+)`', prose(file))
    elif file.parent.name == 'man':
        passages = re.findall(r'[A-Z-]+\.md', file.read_text())
    elif pattern := COMMENTS.get(file.suffix or file.name):
        text = file.read_text(errors='replace')
        # Messages name documents too.
        passages = re.findall(pattern, text, re.S) + re.findall(r'\b[A-Z-]+\.md\b', text)
    else:
        return []
    words = {word.rstrip('./') for word in re.findall(r'[\w./*<$-]+', ' '.join(passages))}
    return sorted(word for word in words if '/' in word and word.split('/')[0] in TOPS
                  or re.fullmatch(r'\w[\w/-]*\.(c|h|md)', word))


def check_paths():
    """A path may lack its first directories or its extension. Words such as NAME are wildcards."""
    known = {'/'.join(form.parts[start:]) for path in TREE for form in (path, path.with_suffix(''))
             for start in range(len(path.parts))}
    known.add('table.md')  # sever try writes this file.
    for file in TREE:
        if file.match('examples/ci/*'):  # These templates name paths in the user's repository.
            continue
        for word in named_paths(file):
            pattern = word if word.endswith('.md') else re.sub('[A-Z]{2,}', '*', word)
            yield (word in known or fnmatch.filter(known, pattern),
                   f'{file}: {word} does not exist (write a file of another project as <name.h>)')


def read_modules():
    """Maps each module to the modules and headers that it may use, and perhaps the word 'pure'."""
    return {name: uses.replace('\\', ' ').split() for path in TREE if path.name == 'module.mk'
            for name, uses in re.findall(r'call module,([^,]+),([^,]*),', path.read_text())}


def check_diagram():
    text, modules = ARCHITECTURE.read_text(), read_modules()
    diagram = re.search(r'^```text\n(.*?)^```$', text, re.M | re.S)[1]
    rows = {}
    for row, line in enumerate(diagram.splitlines()):
        for name, star in re.findall(r'([a-z][\w/]*)(\*?)', line):
            module = f'chaos/{name}'
            rows[module] = row
            yield module in modules, f'the diagram has {module}, which is not a module'
            yield (bool(star) == ('pure' in modules.get(module, [])),
                   f'the diagram and module.mk disagree on whether {module} is pure')
    for module in fnmatch.filter(modules, 'chaos/*'):
        yield module in rows, f'the diagram lacks {module}'
        for used in fnmatch.filter(modules[module], 'chaos/*'):
            owner = max((name for name in modules if f'{used}/'.startswith(f'{name}/')), key=len)
            if module in rows and owner in rows:
                yield rows[module] < rows[owner], f'the diagram must have {module} above {owner}'
    first_cells = ' '.join(re.findall(r'^\|([^|]*)', text, re.M))
    for directory in sorted({'/'.join(module.split('/')[:2]) for module in modules}):
        if directory.startswith(('chaos/', 'proxy/')):
            yield f'`{directory}`' in first_cells, f'{ARCHITECTURE} has no row for {directory}'


# Each check yields pairs of a condition and the message for when it is false.
CHECKS = {'links': check_links, 'paths': check_paths, 'diagram': check_diagram}
results = list(CHECKS[sys.argv[1]]())
assert results, 'nothing was checked'
print(len(results), 'references were checked')
sys.exit('\n'.join(message for holds, message in results if not holds) or 0)
