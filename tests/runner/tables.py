"""Reads the text files beside the runner."""
import re
from pathlib import Path


def read(name, columns):
    return read_file(Path(__file__).with_name(name), columns)


def read_file(path, columns):
    """Returns the rows without comments. Only the last column may contain spaces."""
    lines = path.read_text().splitlines()
    return [line.split(maxsplit=columns - 1) for line in lines if line and line[0] != '#']


def matches(pattern, text):
    """Only * is special in a pattern, because the names of cases may contain brackets."""
    return re.fullmatch('.*'.join(map(re.escape, pattern.split('*'))), text) is not None
