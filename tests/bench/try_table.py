#!/usr/bin/env python3
"""usage: try_table.py [healthy] [lossy] [busy]

Measures whole tables of `sever try`, for three nodes with curl. The machine must be idle, because
all processor time that the servers and this script have not used counts as Sever's."""
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

# An election begins after 0.7 to 1.4 s.
ETCD = """
peers=n1=http://127.0.0.1:8001,n2=http://127.0.0.1:8002,n3=http://127.0.0.1:8003
for i in 1 2 3; do
    etcd --name n$i --data-dir data$i --enable-v2 --pre-vote --election-timeout 700 \\
        --listen-client-urls http://127.0.0.1:700$i --listen-peer-urls http://127.0.0.1:800$i \\
        --advertise-client-urls http://127.0.0.1:700$i --initial-cluster $peers \\
        --initial-advertise-peer-urls http://127.0.0.1:800$i &
done
wait
"""
STORE = Path(__file__).resolve().with_name('lossy_store.py')
LOSSY = f'for port in 7001 7002 7003; do python3 "{STORE}" $port & done; wait\n'
CASES = {'healthy': (ETCD, 0), 'lossy': (LOSSY, 0), 'busy': (ETCD, 4)}
COMMAND = ['sever', 'try', '--write', 'curl -XPUT localhost:{port}/v2/keys/{key} -d value={value}',
           '--read', 'curl localhost:{port}/v2/keys/{key}', '--out', 'out', '--', 'sh', 'start.sh']


def read_machine_ticks():
    user, nice, system, _, _, hard, soft = map(int, Path('/proc/stat').read_text().split()[1:8])
    return user + nice + system + hard + soft


def sample_servers(ticks, done):
    while not done.wait(0.25):
        for path in Path('/proc').glob('[0-9]*/stat'):
            with contextlib.suppress(OSError):
                name, rest = path.read_text().rsplit(')', 1)
                if name.endswith('(etcd'):
                    ticks[name] = sum(map(int, rest.split()[11:13]))


def measure(name, directory):
    servers, done, first_row = {}, threading.Event(), float('nan')
    simple = float('nan')
    threading.Thread(target=sample_servers, args=(servers, done), daemon=True).start()
    began, ticks, own = time.monotonic(), read_machine_ticks(), time.process_time()
    with subprocess.Popen(COMMAND, cwd=directory, stdout=subprocess.PIPE, text=True) as sever:
        for line in sever.stdout:
            print(f'{time.monotonic() - began:5.1f} {line}', end='', file=sys.stderr)
            if line.startswith('fault '):
                first_row = time.monotonic() - began
            if line.startswith('power-off all'):
                simple = time.monotonic() - began
    done.set()
    took = time.monotonic() - began
    ticks = read_machine_ticks() - ticks - sum(servers.values())
    cores = (ticks / os.sysconf('SC_CLK_TCK') - (time.process_time() - own)) / took
    result = json.loads(Path(directory, 'out/try.json').read_text())
    findings = sum(row['result'] == 'fail' for row in result['rows'])
    print(f'{name}: first row {first_row:.1f} s, simple rows {simple:.1f} s, '
          f'table {took:.1f} s, {result["verdict"]}, '
          f'{findings} findings, {result["writes_checked"]} writes checked'
          + (f', {cores:.2f} cores' if name == 'healthy' else ''), flush=True)


for case in sys.argv[1:] or CASES:
    if case not in CASES:
        sys.exit(__doc__)
    script, busy_loops = CASES[case]
    with contextlib.ExitStack() as stack:
        project = stack.enter_context(tempfile.TemporaryDirectory())
        Path(project, 'start.sh').write_text(script)
        for _ in range(busy_loops):
            loop = stack.enter_context(subprocess.Popen(['sh', '-c', 'while :; do :; done']))
            stack.callback(loop.kill)
        measure(case, project)
