"""Tests what bash completes on the command line of sever."""
import subprocess
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[3] / 'chaos/completion/sever.bash'
OFFER = '. "$0"; COMP_WORDS=(sever "$@"); COMP_CWORD=$#; _sever; echo "${COMPREPLY[@]}"'


def offer(*words):
    return subprocess.check_output(['bash', '-c', OFFER, SCRIPT, *words], text=True).split()


def test_commands_options_and_names_are_completed():
    assert offer('s') == ['sim', 'shrink']
    assert offer('run', 'e.yaml', '--vi') == ['--virtual']
    assert offer('run', '--network', '') == ['routes', 'lab']
    assert offer('wrap', '--ro') == ['--role']
    assert offer('lesson', 'shut') == ['shutdown']
    assert offer('help', 'shr') == ['shrink']
    assert offer('help', 'step', 'dela') == ['delay']
    assert offer('help', 'mut') == ['mutual\\', 'exclusion']
    assert 'etcd' in offer('init', '') and 'http' not in offer('init', '')


def test_every_command_has_options():
    for command in offer(''):
        if command not in ('--help', '--version', 'help', 'lesson', 'diff'):
            assert offer(command, '--'), command


def test_files_and_other_programs_are_left_to_bash():
    assert offer('run', '') == []
    assert offer('wrap', '--', 'server', '--') == []
    assert offer('nonsense', '--') == []
