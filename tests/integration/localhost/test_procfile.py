"""The lines of a Procfile are the servers, workers and jobs of a stack."""
import json
import re
from pathlib import Path

from harness import sever
from localhost import ask, ctl, prepare, screen, wrap

REQUIRES = ['namespaces']
WEB = 'web: python3 member.py 7001\n'


def setup_function():
    prepare()


def write(procfile, **cluster):
    Path('Procfile').write_text(procfile)
    Path('chaos.yaml').write_text(json.dumps({
        'format': 10, 'name': 'shop', 'duration': '2s',
        'cluster': {'network': 'localhost', 'procfile': 'Procfile', **cluster},
        'probes': {'up': {'get': 'http://localhost:{port}/', 'timeout': '5s'}},
        'timeline': [{'at': '1s', 'pause': 'web', 'for': '100ms'}],
        'expect': ['no node crashes', 'serves again']}))


def test_a_wrap_waits_for_a_slow_server_and_for_a_job():
    Path('Procfile').write_text('gateway: python3 member.py 7002\n'
                                'web: sleep 7; touch started; python3 member.py 7001\n'
                                'release: until rm started; do sleep 1; done; echo $PS $A >done\n')
    Path('.env').write_text('source other\nA="a b" # or "c"\n')
    with wrap('Procfile') as cluster:
        assert cluster.nodes == {'gateway-1': [7002], 'web': [7001], 'release': []}
        assert ask(7001) and Path('done').read_text() == 'release.1 a b\n'
        ctl('kill gateway-1 --for 100ms --wait')
        ctl('wait ready')
        assert re.search('release .* finished', ctl('status'))
    assert re.search('web +running, no port yet', screen())
    assert re.search('release +finished', screen())
    assert '.env:1: this line is skipped' in screen()
    assert 'jobs: [release]' in Path('../out/replay.yaml').read_text().replace('"', '')
    sever(0, 'validate', '../out/replay.yaml')


def test_a_run_probes_only_servers_and_names_the_worker():
    write(f'release: sleep 500 & true\nassets: true\n{WEB}worker: sleep 500\n')
    output = sever(0, 'run', 'chaos.yaml', '--out', '../out')
    assert re.search('worker +no port, so it is not probed', output)
    assert 'nothing checked worker, so' in output
    assert 'assets finished with status 0 during the startup' in output


def test_a_job_has_to_succeed_and_a_server_has_to_stay():
    write(f'release: exit 3\n{WEB}')
    assert 'release ended by itself, exit status 3' in sever(2, 'run', 'chaos.yaml')
    write(f'assets: sleep 500\n{WEB}', jobs=['assets'], ready={'within': '1s'})
    assert 'assets has not finished' in sever(2, 'run', 'chaos.yaml')
    write('web: true\n')
    assert 'web ended by itself, exit status 0' in sever(2, 'run', 'chaos.yaml')


def run_suggested_checks(status, after_error):
    """The worker polls the web server, and takes each file in a directory as a job."""
    Path('jobs').mkdir()
    Path('worker.py').write_text(f'''if 1:
        import pathlib, time, urllib.request
        has_worked = False
        while True:
            time.sleep(0.1)
            try:
                urllib.request.urlopen('http://localhost:7001/PORT').read()
                has_worked = True
            except Exception:
                if has_worked:
                    {after_error}
            for job in pathlib.Path('jobs').iterdir():
                job.unlink()''')
    script = Path('submit-and-await-job')
    script.write_text('#!/bin/sh\njob=$(mktemp jobs/$1.XXXXXX) || exit\n'
                      'while [ -e $job ]; do sleep 0.1; done\n')
    script.chmod(0o755)
    Path('Procfile').write_text(f'{WEB}worker: python3 worker.py\n')
    assert 'Found no port for worker.' in sever(0, 'init', 'Procfile')
    text = re.sub('# (probes:|  health:|  job:|- traffic)', r'\1', Path('chaos.yaml').read_text())
    text = text.replace('nemesis: random', 'timeline: [{at: 3s, kill: web, for: 1s}]')
    if status:  # A dead worker uses up every time limit.
        text = re.sub('(within|timeout:) [13]0s', r'\1 3s', text) + 'audit: {within: 4s}\n'
    Path('chaos.yaml').write_text(text)
    return sever(status, 'run', 'chaos.yaml', '--duration', '6s', '--out', '../out')


def test_the_suggested_checks_pass_a_healthy_worker():
    output = run_suggested_checks(0, 'continue')
    assert re.search('PASS +traffic resumes from worker', output)
    assert 'nothing checked' not in output


def test_the_suggested_checks_fail_a_dead_worker():
    output = run_suggested_checks(1, 'time.sleep(500)')
    assert re.search('FAIL +traffic resumes from worker', output)
    assert re.search('FAIL +if tested, serves again', output)
