"""Finds the examples in the messages of the C sources."""
import os
import re
import subprocess
from pathlib import Path

SOURCE = Path(os.environ['SEVER_SOURCE_DIR'])
LITERAL = r'"((?:\\.|[^"\\])*)"'
TOKEN = re.compile(rf'''/\*.*?\*/|'(?:\\.|[^'])'|(?P<string>(?:{LITERAL}\s*)+)''', re.S)
HELP = re.compile(r'^(static )?const struct (option_row|command_line) .*?\};$', re.S | re.M)
HELP_FILES = {SOURCE / 'ctl/command_table.c', SOURCE / 'ctl/words/arguments.h'}
INTRODUCTION = re.compile(r'\b(?:as in:?|such as|for example(?:,| with| to)?|an example is) '
                          r"|\b(?:add|write) (?='?\w+: [\[{])")


def strings_in(code: str) -> list[str]:
    """Joins adjacent literals, as the compiler does."""
    strings = [''.join(re.findall(LITERAL, token['string']))
               for token in TOKEN.finditer(code) if token['string']]
    return [text.replace('\\"', '"').replace('\\n', ' ').replace('%%', '%') for text in strings]


def find_examples() -> list[tuple[str, str]]:
    """Returns the file of each example, and its message from the example onwards."""
    found = []
    for part in 'chaos', 'ctl', 'proxy':
        for path in sorted(set((SOURCE / part).rglob('*.[ch]')) - HELP_FILES):
            for text in strings_in(HELP.sub('', path.read_text())):
                found += [(str(path.relative_to(SOURCE)), text[match.end():].strip())
                          for match in INTRODUCTION.finditer(text)]
    return found


def find_advice() -> set[str]:
    """Returns the example of each row of the table of advice, with its macros expanded."""
    code = subprocess.check_output(['cc', '-E', '-P', '-I.', 'chaos/experiment/advice.c'],
                                   cwd=SOURCE, text=True)
    table = code.split('advice_rows[] = {')[1].split('};')[0]
    rows = [strings_in(row) for row in table.split('},\n')]
    return {strings[-1] for strings in rows if strings}


def find_mixes() -> set[str]:
    """Returns the mixes that Sever suggests if a store lacks a command."""
    code = (SOURCE / 'chaos/workload/commands.c').read_text()
    return {strings_in(row)[-1] for row in re.findall(r'\[HISTORY_\w+\] = \{".*', code)}
