"""An agent has the links of the node that it supervises, and may stop its server."""
import os
from pathlib import Path

from harness import also_as_nobody, wait_until
from localhost import ask, ctl, prepare, screen, wrap

REQUIRES = ['namespaces']
AGENT = '''if 1:
    import os, signal, subprocess, sys
    from member import reach
    def start():
        global server
        server = subprocess.Popen(['python3', 'server.py', sys.argv[1]], start_new_session=True)
    if sys.argv[1] != 'client':
        start()
    while True:
        result = eval(open(f'../to-{sys.argv[1]}').read())
        with open('../result', 'w') as file:
            file.write(str(result))'''
SERVER = '''if 1:
    import member, os, signal, sys
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    signal.signal(signal.SIGINT, lambda *_: os._exit(3))
    member.serve(int(sys.argv[1]))'''
SCRIPT = 'for name in 7001 7002 client; do python3 agent.py $name & done; wait'


def setup_function():
    prepare()
    Path('agent.py').write_text(AGENT)
    Path('server.py').write_text(SERVER)
    for name in 'to-7001', 'to-7002', 'to-client', 'result':
        os.mkfifo(f'../{name}')


def tell(agent, expression):
    Path(f'../to-{agent}').write_text(expression)
    return Path('../result').read_text()


def test_a_partition_includes_the_agent_and_a_kill_does_not():
    with wrap('--nodes', '2', script=SCRIPT):
        ctl('isolate n1')
        assert tell(7001, 'reach(7002), reach(7001, timeout=30)') == "('silent', 7001)"
        child = 'python3 -c "import member; print(member.reach(7001))"'
        assert tell(7002, f'subprocess.getoutput({child!r})') == 'silent'
        assert tell('client', 'reach(7001, timeout=30), reach(7002, timeout=30)') == '(7001, 7002)'
        ctl('heal')
        ctl('kill n1')
        assert tell(7001, 'reach(7002, timeout=30)') == '7002'


def test_a_supervisor_without_a_peer_stays_connected_and_is_named():
    with wrap('--nodes', '2', script='python3 agent.py 7001 & python3 member.py 7002 & wait'):
        assert tell(7001, 'reach(7002, timeout=30)') == '7002'
        ctl('isolate n1')
        assert tell(7001, 'reach(7002, timeout=30)') == '7002'
        wait_until(lambda: 'network faults omit agent.py' in screen())


@also_as_nobody
def test_only_a_clean_stop_by_another_process_is_not_a_crash():
    def restart_and_count_crashes():
        starts = screen().count('has started n1 again')
        tell(7001, 'server.wait(), start()')
        wait_until(lambda: screen().count('has started n1 again') > starts and ask(7001))
        ctl('wait ready')
        return screen().count('n1 ended by itself')

    with wrap('--nodes', '2', script=SCRIPT):
        for stop in ('server.terminate()', 'os.killpg(server.pid, signal.SIGTERM)',
                     'signal.pidfd_send_signal(os.pidfd_open(server.pid), signal.SIGTERM)'):
            tell(7001, stop)
            assert restart_and_count_crashes() == 0
        assert screen().count('n1 was stopped by another process, exit status 0') == 3
        ask(7001, 'os.kill(os.getpid(), 15), time.sleep(100)')
        assert restart_and_count_crashes() == 1
        tell(7001, 'server.send_signal(signal.SIGINT)')
        assert restart_and_count_crashes() == 2
