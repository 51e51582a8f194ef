"""Tests how images are fetched and cached, and who owns their files."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import tarfile
import time
from pathlib import Path

import pytest

import namespaces
import oci
from harness import NOBODY, UNKNOWN, run_sever, wait_until

REQUIRES = ['root', 'namespaces', 'skopeo', 'umoci', 'busybox', 'newuidmap']
HERE = Path(__file__).resolve().parent
USER = {}  # These arguments of subprocess choose who runs Sever.
LIST_OWNERS = 'stat -c "%u:%g:%a" /own /own/*; cat /own/secret'
OWNERS = ['999:999:2750', '0:0:555', '999:999:644', '0:50:2755', '0:50:2755', '999:0:0', 'hidden']
WRITE_AS_APP = ('mkdir /data; chown app /data; '
                'su app -c "mkdir /data/a; touch /data/a/b; chmod 0 /data/a"')


def add_owned_files(layer):
    layer.directory('/own', 0o2750, oci.APP).directory('/own/closed', 0o555).file('/own/closed/a')
    layer.file('/own/odd "é\n\\', owner=oci.APP).file('/own/program', '', 0o2755, (0, 50))
    layer.hard_link('/own/program2', '/own/program')
    return layer.file('/own/secret', 'hidden\n', 0, (999, 0))


def write_layout(*layers):
    oci.write('layout', 'app', [*oci.small(), *layers])
    return 'oci:layout:app'


def install_engine(name='docker'):
    os.mkdir('engine')
    shutil.copy(HERE / 'engine.py', f'engine/{name}')
    os.environ.update(ENGINE=os.path.abspath('engine'), SEVER_IMAGE_TOOL=name)
    os.environ['PATH'] = os.environ['ENGINE'] + ':' + os.environ['PATH']


def put_version(place, version):
    Path('engine', place).write_bytes(oci.small()[0].file('/version', version).archive())


def calls(verb):
    return [line for line in Path('engine/calls').read_text().splitlines() if line.startswith(verb)]


def experiment(image, script='true'):
    Path('test.yaml').write_text(json.dumps({
        'name': 'test', 'duration': '30s', 'workload': {'command': ['/bin/true']},
        'cluster': {'nodes': 1, 'image': image, 'ports': {'client': 80}, 'ready': {'within': '30s'},
                    'command': ['sh', '-ec', f'{script}; exec httpd -f']},
        'expect': ['no node crashes']}))


@contextlib.contextmanager
def start(*words, **environment):
    with subprocess.Popen([shutil.which('sever'), *words], stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.PIPE, env={**os.environ, **environment},
                          **USER) as process:
        try:
            yield process
        finally:
            process.kill()


def ask(*words, status=0, **environment):
    """Returns the JSON text, or the error."""
    done = run_sever(*words, '--json', stderr=subprocess.PIPE, **USER, **environment)
    assert done.returncode == status, done.stderr
    return done.stdout or done.stderr


def run(*words, file='test.yaml', **options):
    """These runs have no faults, so their best verdict is unknown."""
    return json.loads(ask('run', file, *words, status=UNKNOWN, **options))


def refusal(**environment):
    return ask('run', 'test.yaml', status=2, **environment)


def printed(result):
    lines = Path(result['directory'], 'n1/log').read_text().splitlines()
    return [line for line in lines if not line.startswith('---')]


def check_owners(result):
    assert printed(result) == OWNERS, printed(result)


def cached():
    return [image['digest'] for image in json.loads(ask('images'))['images']]


def mount_overlay(lower, path):
    os.mkdir(layer := f'layer-{os.path.basename(path)}')
    subprocess.check_call(['mount', '-t', 'tmpfs', 'none', layer])
    os.mkdir(f'{layer}/upper')
    os.mkdir(f'{layer}/work')
    subprocess.check_call(['mount', '-t', 'overlay', 'none', path, '-o',
                           f'lowerdir={lower},upperdir={layer}/upper,workdir={layer}/work'])


def become_nobody(ranges):
    """Only this case's mount namespace sees the subordinate IDs."""
    USER.update(user=NOBODY, group=NOBODY, extra_groups=[])
    mount_overlay('/etc', '/etc')
    for name in 'subuid', 'subgid':
        Path('/etc', name).write_text('other:200000:70000\n' + ranges)
    probe = ['unshare', '-Urn', *(['--map-auto'] if ranges else []), 'test', '-x']
    if 'TSAN_OPTIONS' in os.environ:
        pytest.skip("ThreadSanitizer's thread keeps a process out of a user namespace")
    if subprocess.call([*probe, shutil.which('sever')], **USER):
        pytest.skip('an ordinary user cannot create namespaces or reach the build')
    os.chown('.', NOBODY, NOBODY)


def doctor_accepts(name):
    return next(row['ok'] for row in json.loads(ask('doctor'))['checks'] if row['name'] == name)


def setup_function():
    namespaces.enter_network_and_mounts()
    os.umask(0o022)
    os.environ.update(HOME=os.getcwd(), XDG_RUNTIME_DIR=os.getcwd(), SEVER_IMAGE_TOOL='skopeo',
                      SEVER_IMAGE_CACHE=os.path.abspath('cache'))


def test_a_cached_layout_needs_no_tool_and_a_replay_notices_another_image():
    replaced = oci.Layer().directory('/own/closed', owner=oci.APP)
    experiment(write_layout(replaced, oci.Layer(), add_owned_files(oci.Layer())), LIST_OWNERS)
    wait_until(lambda: time.time() > os.stat('layout/index.json').st_ctime + 1)
    assert 'install skopeo and umoci' in refusal(PATH='/nonexistent')
    first = run('--out', 'first')
    digest = json.loads(Path('layout/index.json').read_text())['manifests'][0]['digest']
    check_owners(first)
    assert first['digests'] == {'n1': digest} and cached() == [digest]
    assert 'has changed' not in str(run(file='first/replay.yaml', PATH='/nonexistent'))
    write_layout(oci.Layer().file('/own/secret', 'new\n'))
    second = run(file='first/replay.yaml')
    assert f'n1 has changed since the recorded run, from {digest[:19]}' in str(second), second
    assert printed(second)[-1] == 'new'


def test_a_name_means_the_image_of_the_engine_and_then_of_the_cache():
    install_engine('podman')
    put_version('remote', '1\n')
    experiment({'name': 'app', 'pull': 'never'})
    assert "'pull' is never" in refusal()
    experiment('app', 'cat /version')
    assert printed(run()) == ['1']
    put_version('local', '2\n')
    assert printed(run()) == ['2']
    Path('engine/image.fails').touch()
    assert printed(run()) == ['2'] and calls('pull') == ['pull -- docker.io/app']
    experiment({'name': 'app', 'pull': 'always'})
    Path('engine/pull.fails').touch()
    assert 'image app: podman failed while pulling: Error: cannot pull' in refusal()


def test_a_suite_builds_once_and_a_failed_build_is_not_quoted():
    install_engine()
    put_version('remote', '1')
    experiment({'build': {'context': 'app', 'dockerfile': 'File', 'args': {'KEY': 'canary'}}})
    ask('test', 'test.yaml', '--seeds', '2', status=UNKNOWN)
    [build] = calls('build')
    assert '--file app/File --build-arg KEY=canary' in build and build.endswith(' app'), build
    Path('engine/build.fails').touch()
    result = refusal()
    assert 'docker failed while building' in result and 'canary' not in result, result


def test_a_build_is_found_by_its_tag_if_the_engine_does_not_know_the_reported_id():
    install_engine()
    put_version('remote', '1\n')
    Path('engine/containerd').touch()
    experiment({'build': '.'}, 'cat /version')
    assert printed(run()) == ['1']
    words = calls('build')[0].split()
    assert calls('image')[-1] == 'image inspect -- ' + words[words.index('--tag') + 1]
    assert Path('engine/BUILDX_NO_DEFAULT_ATTESTATIONS').read_text() == '1'


def test_only_an_old_docker_is_asked_for_buildkit():
    install_engine()
    put_version('remote', '1')
    experiment({'build': '.'})
    for version, chosen, seen in ('20.10.24', {}, '1'), ('26.1.3', {}, ''), (
            '20.10.24', {'DOCKER_BUILDKIT': '0'}, '0'):
        Path('engine/version.garbles').write_text(version)
        run(**chosen)
        assert Path('engine/DOCKER_BUILDKIT').read_text() == seen


@pytest.mark.parametrize('engine', ['docker', 'podman'])
def test_a_build_ignores_results_besides_what_the_user_ignores(engine):
    install_engine(engine)
    put_version('remote', '1')
    Path('Dockerfile').write_text('COPY . /app\n')
    Path('.dockerignore').write_text('mine')
    experiment({'build': '.'})
    run('--out', 'odd[1]')
    run('--out', 'search', '--search', '2')
    ask('test', 'test.yaml', '--seeds', '1', '--out', 'suite', status=UNKNOWN)
    run()
    assert Path('engine/ignored').read_text().split() == ['mine', 'cache', r'odd\[1\]',
                                                          'search', 'suite']
    Path('Dockerfile.dockerignore').write_text('special\n')
    run()
    assert Path('engine/ignored').read_text().split()[:2] == ['special', 'cache']
    assert 'sever-results' in Path('engine/ignored').read_text().split()
    assert engine == 'podman' or Path('engine/steps').read_text() == 'COPY . /app\n'
    assert Path('.dockerignore').read_text() == 'mine'
    assert not list(Path('cache').glob('partial/*/*'))


def test_a_layer_may_end_without_padding_and_skopeo_may_be_old():
    layer = oci.Layer().file('/note', 'hello', owner=oci.APP)
    whole = layer.archive()
    layer.archive = lambda: whole[:whole.index(b'hello') + 5]
    experiment(write_layout(layer), 'stat -c %u /note; cat /note; echo')
    os.mkdir('old')
    Path('old/skopeo').write_text('#!/bin/sh\ncase "$*" in *--no-tags*) exit 1; esac\n'
                                  f'exec {shutil.which("skopeo")} "$@"\n')
    Path('old/skopeo').chmod(0o755)
    assert printed(run(PATH=f'{os.getcwd()}/old:{os.environ["PATH"]}')) == ['999', 'hello']


def test_a_waiting_job_takes_over_from_an_interrupted_one():
    install_engine()
    Path('engine/local').write_bytes(add_owned_files(oci.small()[0]).archive())
    for name in 'calls', 'export.hangs':
        Path('engine', name).touch()
    experiment('app', LIST_OWNERS)
    words = 'run', 'test.yaml', '--json'
    with start(*words) as first:
        wait_until(lambda: calls('export'))
        with start(*words) as second, start(*words) as third:
            for job in second, third:
                assert any('image app: waiting for another job' in line for line in job.stderr)
            assert 'another sever is using' in ask('images', '--clear', status=2)
            os.remove('engine/export.hangs')
            first.send_signal(signal.SIGTERM)
            assert first.wait() == -signal.SIGTERM
            for job in second, third:
                check_owners(json.loads(job.communicate()[0]))
    assert len(calls('create')) == len(calls('rm')) == 2
    assert not list(Path('cache').glob('partial/*/*'))
    Path('cache/images/mine').touch()
    ask('images', '--clear')
    assert list(Path('cache').glob('*/*')) == [Path('cache/images/mine')]


def test_nothing_is_cached_from_a_broken_source():
    install_engine()
    put_version('local', '1')
    experiment('app')
    for verb, output, reason in [
            ('export', Path('engine/local').read_bytes()[:100_000], 'tar failed'),
            ('image', b'garbage', 'did not print valid JSON'),
            ('image', b'[{"Id": "sha256:../x"}]', 'did not report a SHA-256 digest'),
            ('image', b'[{"Id": "sha256:%064d", "Os": "windows"}]' % 0, 'built for windows')]:
        Path(f'engine/{verb}.garbles').write_bytes(output)
        assert reason in refusal(), reason
    experiment(write_layout())
    blob = max(Path('layout/blobs/sha256').iterdir(), key=os.path.getsize)
    blob.write_bytes(blob.read_bytes().replace(b'nobody', b'NOBODY'))
    assert 'skopeo failed while copying' in refusal()
    assert not cached()


def test_no_layer_writes_outside_the_cache():
    outside = Path('outside').absolute()
    outside.mkdir()
    (outside / 'kept').write_text('mine')
    before = [path.stat().st_ctime_ns for path in (outside, outside / 'kept')]
    upward = '../' * 6 + 'outside'  # An image is unpacked in cache/partial/KEY/WORK/entry/root.
    links = oci.Layer().symlink('/a', str(outside)).symlink('/b', upward)
    links.add('/c', tarfile.SYMTYPE, 0o777, oci.APP, target=f'{outside}/kept')
    links.file('/a/new', owner=oci.APP).file('/b/kept', 'theirs').whiteout('/a/kept')
    dots = oci.Layer().file('/new')
    dots.entries['new'][0].name = f'{upward}/new'
    hard = oci.Layer().add('/d', tarfile.LNKTYPE, 0o4777, target=f'{outside}/kept')
    install_engine()
    for layer in links, dots, hard:
        Path('engine/local').write_bytes(layer.archive())
        for image in 'app', oci.write('layout', 'app', [layer]):
            experiment(image)
            refusal()  # An image that can be unpacked still has no shell.
            assert [path.stat().st_ctime_ns for path in (outside, outside / 'kept')] == before
    assert list(Path('cache').glob('images/*/root/outside/new'))


def test_an_ordinary_user_has_other_users_and_can_delete_their_files():
    become_nobody('nobody:300000:65536\n')
    experiment(write_layout(add_owned_files(oci.Layer())), f'{LIST_OWNERS}; {WRITE_AS_APP}')
    assert doctor_accepts('subordinate IDs')
    check_owners(run('--out', 'ended'))
    with start('wrap', 'test.yaml', '--out', 'killed', '--json') as wrap:
        assert wrap.stdout.readline(), wrap.stderr.read()
    subprocess.check_call(['rm', '-rf', 'ended'], **USER)
    wait_until(lambda: subprocess.call(['rm', '-rf', 'killed', 'cache'], **USER) == 0)


def test_an_ordinary_user_can_delete_the_files_of_a_control_run():
    become_nobody('nobody:300000:65536\n')
    experiment(write_layout(), WRITE_AS_APP)
    keys = {'workload': {'command': ['/bin/sh', '-c', 'sleep 1; exit 3']},
            'timeline': [{'at': '100ms', 'pause': 'n1', 'for': '100ms'}],
            'expect': ['the command succeeds']}
    Path('test.yaml').write_text(json.dumps(json.loads(Path('test.yaml').read_text()) | keys))
    ask('run', 'test.yaml', '--out', 'out', status=2)
    assert list(Path('out/control').rglob('data/a/b'))
    subprocess.check_call(['rm', '-rf', 'out'], **USER)


def test_many_owned_files_get_their_owners_in_the_cache_and_can_be_cleared():
    become_nobody(f'{NOBODY}:300000:65536\n')
    layer = add_owned_files(oci.Layer()).directory('/many', 0o700, oci.APP)
    for number in range(150):
        layer.file(f'/many/{number:0250}', owner=oci.APP)
    experiment(write_layout(layer), LIST_OWNERS)
    check_owners(run())
    assert [path.stat().st_uid for path in Path('cache').glob('owned/*/many')] == [300998]
    ask('images', '--clear')
    assert not list(Path('cache').glob('*/*'))


def test_without_subordinate_ids_the_error_says_what_to_set_up():
    become_nobody('')
    os.environ.update(SEVER_IMAGE_CACHE='', XDG_CACHE_HOME='')
    image = write_layout(add_owned_files(oci.Layer()))
    experiment(image, 'cat /own/secret')
    assert '/etc/subuid' not in str(run())
    experiment(image, WRITE_AS_APP)
    assert '/etc/subuid' in refusal()
    assert not doctor_accepts('subordinate IDs')
    assert len(os.listdir('.cache/sever/images/images')) == 1


def test_the_cache_may_be_on_overlayfs():
    install_engine()
    Path('engine/local').write_bytes(add_owned_files(oci.small()[0]).archive())
    os.mkdir('cache')
    subprocess.check_call(['mount', '-t', 'tmpfs', 'none', 'cache'])
    mount_overlay('cache', 'cache')
    experiment('app', LIST_OWNERS)
    check_owners(run())
