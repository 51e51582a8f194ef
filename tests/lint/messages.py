"""Checks that each message in the troubleshooting guide still occurs in the programs' sources.

usage: messages.py GUIDE SOURCE...

A message is a heading in backquotes, in which <words> mark the parts that vary. The other parts
must occur, in order, in one string literal.
"""
import re
import sys
from pathlib import Path

guide, *sources = sys.argv[1:]
code = "\n".join(Path(source).read_text() for source in sources)
code = re.sub(r'"\s+"', "", code)  # The compiler joins adjacent literals.
for number, line in enumerate(Path(guide).read_text().splitlines(), 1):
    if line.startswith("### "):
        parts = re.split(r"<[^>]+>", line[4:].strip("`"))
        if not re.search(r'[^"\n]+'.join(map(re.escape, parts)), code):
            print(f"{guide}:{number}: no program prints this message")
