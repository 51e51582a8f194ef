"""Launchers and clients of stores on localhost, for the tests of wrap and init."""
from pathlib import Path

STORE = (Path(__file__).parents[1] / 'try/store.py').read_text()
OWN_STORE = 'for port in 7001 7002 7003; do python3 store.py $port & done; wait'
CLIENT = ('--write', 'curl -d {value} localhost:{port}/{key}',
          '--read', 'curl localhost:{port}/{key}')
LAUNCHER = ('--localhost', '--', 'sh', 'start.sh')
ETCD = '''echo started >>starts
    host=http://127.0.0.1
    for n in 1 2 3; do
        etcd --name e$n --initial-cluster e1=$host:6001,e2=$host:6002,e3=$host:6003 \\
            --listen-client-urls $host:700$n --advertise-client-urls $host:700$n \\
            --listen-peer-urls $host:600$n --initial-advertise-peer-urls $host:600$n &
    done
    wait'''
REDIS = "redis-server --save '' --appendonly yes --appendfsync no --port 7001"
