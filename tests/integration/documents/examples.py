"""Tries the experiments in the `yaml` code blocks of all documents.

examples.py validate DIRECTORY   validates each complete experiment as it is printed
examples.py run DIRECTORY        starts each cluster of raftkv, and sends it a short workload

tests/unit/chaos/experiment/reference.py parses the fragments of the reference."""
import os
import pathlib
import re
import subprocess
import sys

SOURCE = pathlib.Path(os.environ['SEVER_SOURCE_DIR'])
TOPS = '.github', 'chaos', 'ctl', 'examples', 'proxy', 'tests'
DOCUMENTS = [SOURCE / 'README.md',
             *(path for top in TOPS for path in sorted((SOURCE / top).rglob('*.md')))]
SHORT_RUN = '''name: example
duration: 2s
workload: {kind: register, clients: 4, keys: 1, rate: 100}
expect: [linearizable]
'''


def blocks():
    """Yields a name for each block, and its text."""
    for document in DOCUMENTS:
        text = document.read_text()
        for block in re.finditer(r'^```yaml[^\n]*\n(.*?)^```$', text, re.M | re.S):
            line = text.count('\n', 0, block.start()) + 1
            yield f'{document.stem}-{line}', block[1]


def section(key, text):
    found = re.search(f'^{key}:.*\n( .*\n)*', text, re.M)
    return found[0] if found else ''


def complete_experiments():
    for name, text in blocks():
        if 'compose:' in section('cluster', text):  # test_guides.py has a stand-in for Compose.
            continue
        if section('cluster', text) and (section('duration', text) or section('nemesis', text)):
            # The reader supplies these files, and validation checks only that they exist.
            for file in re.findall(r'\{experiment_dir\}/([\w.]+)', text):
                pathlib.Path(file).touch()
            yield name, text


def raftkv_clusters():
    for name, text in blocks():
        if re.search(r'command: \[?raftkv', section('cluster', text)):
            yield name, section('cluster', text) + SHORT_RUN


def main(command, directory):
    os.chdir(directory)
    examples = list({'validate': complete_experiments, 'run': raftkv_clusters}[command]())
    assert len(examples) >= 3, 'the examples were not found'
    for name, text in examples:
        print('sever', command, name, flush=True)
        pathlib.Path(f'{name}.yaml').write_text(text)
        subprocess.run(['sever', command, f'{name}.yaml'], check=True)


main(*sys.argv[1:])
