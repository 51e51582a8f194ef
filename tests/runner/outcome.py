"""Reads the output of a job. Tests in every language print cmocka's lines, and these as well:

    [   CASE   ] NAME     names a case, if SEVER_LIST_TESTS asks for the list
    [  REASON  ] TEXT     says why the current case is about to be skipped
    [ OMITTED  ] TEXT     says why a part of the case or of the program is skipped
    [  REPEAT  ] TEXT     says why the case repeats a step
"""
import re

LINE = re.compile(r'\[(?=[ A-Z]{10}\]) *([A-Z]+) *\] (.*)')
LOG_LINES_MAX = 120


class Outcome:
    def __init__(self, job):
        self.job = job
        self.cases, self.failed, self.passed, self.skipped = [], [], 0, 0
        self.notes = []  # Each is the word "skip" or "repeat", a name, and the reason.
        self.current = self.reason = None
        self.has_group_failed = False
        for tag, text in LINE.findall(job.output):
            self.read_line(tag, text)
        if self.current:
            self.failed.append(self.current)  # The process ended during this case.
        self.is_good = job.status == 0 and not job.stopped and not self.failed and \
            not self.has_group_failed and self.passed + self.skipped > 0

    def note(self, kind, reason):
        name = self.job.program_name
        self.notes.append((kind, f'{name}::{self.current}' if self.current else name, reason))

    def read_line(self, tag, text):
        if tag == 'CASE' and text not in self.cases:  # A program may run a case in several groups.
            self.cases.append(text)
        elif tag == 'RUN':
            if self.current:
                self.failed.append(self.current)  # Its setup has failed.
            self.current, self.reason = text, 'the test gave no reason'
        elif tag == 'REASON':
            self.reason = text
        elif tag == 'OMITTED':
            self.note('skip', f'in part, because {text}')
        elif tag == 'REPEAT':
            self.note('repeat', text)
        elif tag == 'FAILED' and text.startswith('GROUP '):
            self.has_group_failed = True  # After a failed teardown, cmocka still exits with 0.
        elif tag in ('OK', 'SKIPPED', 'FAILED') and text == self.current:
            self.end_case(tag)

    def end_case(self, tag):
        if tag == 'OK':
            self.passed += 1
        elif tag == 'SKIPPED':
            self.skipped += 1
            self.note('skip', self.reason)
        else:
            self.failed.append(self.current)
        self.current = None

    def describe_failure(self):
        """Returns the end of the output, and a command that reproduces the failure."""
        output = re.sub(r'(?m)^\[ RUN      \].*\n\[       OK \].*\n', '', self.job.output)
        if self.failed:
            # A failed assertion leaves its test without freeing memory. Those leak reports would
            # bury the failure.
            output = re.sub(r'(?ms)^==\d+==ERROR: LeakSanitizer.*?^(?=SUMMARY: )', '', output)
        lines = output.splitlines()[-LOG_LINES_MAX:]
        if self.job.stopped:
            lines.append(f'timed out after {self.job.stopped - self.job.began:.0f} s')
        elif self.job.status == 0 and not self.failed and not self.has_group_failed:
            lines.append('the program has run no test')
        case = self.job.case or (self.failed[0] if len(set(self.failed)) == 1 else None)
        arguments = ['', *re.findall(r'to repeat: \S+ (.*)', output)][-1].split()
        return ''.join(f'    | {line}\n' for line in lines) + \
            '  run it again (SEVER_KEEP=1 keeps its files): ' + \
            self.job.how_to_repeat(case, arguments)
