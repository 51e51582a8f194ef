"""Calls every operation of a real severd, and validates each request and response against the
OpenAPI description that this severd serves. A field that the description lacks is an error."""
import http.client
import json
import os
import socket
import subprocess
import tempfile
import urllib.parse

import jsonschema

# These fault types need more than the smallest values of their required parameters.
EXTRA = {'trace': {'table': 'trace'}, 'loss': {'probability': 0.5}, 'dns': {'rcode': 'servfail'}}


def forbid_unknown_fields(value):
    if isinstance(value, dict):
        if value.get('type') == 'object' and 'properties' in value:
            value.setdefault('additionalProperties', False)
        value = list(value.values())
    for item in value if isinstance(value, list) else []:
        forbid_unknown_fields(item)


class Api:
    def __init__(self, url):
        self.headers = {}
        self.host = urllib.parse.urlsplit(url).netloc
        self.description = json.load(self.send('get', '/v1/openapi.json'))
        self.schemas = self.description['components']['schemas']
        forbid_unknown_fields(self.description)
        self.uncalled = {(method, path) for path, item in self.description['paths'].items()
                         for method in item if method != 'parameters'}

    def send(self, method, path, body=None):
        connection = http.client.HTTPConnection(self.host, timeout=60)
        connection.request(method.upper(), path, None if body is None else json.dumps(body),
                           self.headers)
        return connection.getresponse()

    def validate(self, value, content):
        schema = {**content['application/json']['schema'], 'components': {'schemas': self.schemas}}
        jsonschema.Draft202012Validator(schema).validate(value)

    def call(self, method, path, body=None, name='', fails=False):
        path = '/v1/' + path
        operation = self.description['paths'][path][method]
        assert (body is not None) == ('requestBody' in operation), f'{method} {path}: request body'
        if body is not None:
            self.validate(body, operation['requestBody']['content'])
        response = self.send(method, path.format(name=urllib.parse.quote(name, safe='')), body)
        assert fails != (str(response.status) in operation['responses']), \
            f'{method} {path} {body}: {response.status} {response.read()}'
        described = self.description['components']['responses']['Error'] if fails \
            else operation['responses'][str(response.status)]
        self.uncalled.discard((method, path))
        kind = response.getheader('Content-Type')
        assert list(described.get('content', [None])) == [kind], f'{method} {path}: {kind}'
        if kind != 'application/json':
            return response.close()
        value = json.load(response)
        self.validate(value, described['content'])
        return value


def add_every_fault(api):
    for kind, reference in api.schemas['Fault']['discriminator']['mapping'].items():
        schema = api.schemas[reference.split('/')[-1]]
        fault = {'type': kind, 'link': 'a->b'}
        for key in schema['required'][1:]:
            field = schema['properties'][key]
            fault[key] = max(field['minimum'], 1) if 'minimum' in field \
                else field.get('enum', ['name'])[0]
        name = api.call('post', 'faults', {**fault, **EXTRA.get(kind, {})})['name']
        if kind == 'record':
            api.call('get', 'faults/{name}/requests', name=name)
        api.call('delete', 'faults/{name}', name=name)


def use_the_ruleset(api):
    for name in 'ab':
        api.call('post', 'nodes', {'name': name})
    api.call('post', 'nodes', {'name': 'a'}, fails=True)
    api.call('post', 'routes', {'name': 'r', 'listen': '127.0.0.1:0', 'upstream': '127.0.0.1:9'})
    api.call('patch', 'routes/{name}', {'enabled': False}, 'r')
    api.call('post', 'tables', {'name': 'trace', 'values': [1, 2]})
    add_every_fault(api)
    api.call('post', 'faults', {'faults': [{'type': 'latency', 'name': 'f', 'route': 'r',
                                            'delay_ns': 1, 'toxicity': 0.5, 'for_ns': 10**12}]})
    api.call('patch', 'faults/{name}', {'jitter_ns': 1, 'distribution': 'normal'}, 'f')
    api.call('post', 'partitions', {'name': 'p', 'groups': [['a'], ['b']], 'for_ns': 10**12})
    api.call('put', 'clocks/{name}', {'offset_ns': -5, 'strobe_ns': 10**6, 'every_ns': 10**7}, 'a')
    api.call('put', 'ruleset', api.call('get', 'ruleset'))
    for path in 'status', 'doctor', 'openapi.json', 'links', 'links/summary', 'clocks', 'events':
        api.call('get', path)
    api.call('delete', 'clocks/{name}', name='a')
    names = dict(faults='f', partitions='p', routes='r', tables='trace', nodes='a')
    for path, name in names.items():
        api.call('get', path)
        api.call('get', path + '/{name}', name=name)
        api.call('delete', path + '/{name}', name=name)
        api.call('get', path + '/{name}', name=name, fails=True)
    api.call('delete', 'faults')
    api.call('delete', 'partitions')


def use_a_lab(api):
    api.call('get', 'lab')
    api.call('put', 'lab', {'nodes': ['n1', {'name': 'c1', 'kind': 'client'}]})
    api.call('post', 'lab/nodes', {'name': 'n2'})
    api.call('post', 'lab/nodes/{name}/address', {}, 'n2')
    port = api.call('post', 'lab/ports', {'node': 'n1', 'port': 80})
    api.call('put', 'lab/nodes/{name}/process', {'state': 'running', 'pid': 7, 'leader': True},
             'n1')
    api.call('put', 'lab/nodes/{name}/process', {'state': 'exited', 'signal': 9}, 'n2')
    api.call('post', 'lab/nodes/{name}/restart', {}, 'n2')
    api.call('put', 'processes/{name}', {'state': 'running', 'pid': 7, 'paused': True}, 'n1')
    for path in 'lab', 'status', 'processes', 'lab/connections', 'capture':
        api.call('get', path)
    api.call('delete', 'lab/ports/{name}', name=port['listen'])
    api.call('delete', 'lab/nodes/{name}', name='n2')
    api.call('delete', 'lab')


def adopt_a_namespace(api):
    script = ('ip link add eth0 type veth peer eth1 && ip address add 10.9.0.1/24 dev eth0 && '
              'ip link set eth0 up && ip link set eth1 up && echo ready && exec cat')
    with subprocess.Popen(['unshare', '--net', 'sh', '-c', script], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as target:
        assert target.stdout.readline() == b'ready\n'
        assert api.call('post', 'adopted', {'targets': [f'web={target.pid}']})['nodes']
        api.call('get', 'adopted')
        api.call('delete', 'adopted/{name}', name='web')
        api.call('delete', 'adopted')


def use_a_wrap(api, directory):
    """A plain severd refuses these operations, and so does a wrap without its token."""
    calls = [('post', 'steps', {'kill': 'n1'}), ('post', 'wait', {'for': 'ready'}), ('get', 'run'),
             ('get', 'logs/{name}', None, 'n1'), ('delete', 'steps')]
    for call in [*calls, ('get', 'disks')]:
        api.call(*call, fails=True)
    with socket.create_server(('127.0.0.1', 0)) as probe:
        port = probe.getsockname()[1]
    words = f'sever wrap --json --page {port} --out {directory}/lab -- sleep 600'.split()
    with subprocess.Popen(words, stdout=subprocess.PIPE) as wrap:
        try:
            token = json.loads(wrap.stdout.readline())['token']
            api.host = f'127.0.0.1:{port}'
            for call in calls:
                api.call(*call, fails=True)
            api.headers = {'Authorization': f'Bearer {token}'}
            for call in calls:
                api.call(*call)
        finally:
            wrap.terminate()


with subprocess.Popen(['severd', '--listen', '127.0.0.1:0', '--ready-fd', '1', '--workers', '1',
                       '--die-with-parent'], stdout=subprocess.PIPE) as severd:
    try:
        api = Api(json.load(severd.stdout)['url'])
        for schema in api.schemas.values():
            jsonschema.Draft202012Validator.check_schema(schema)
        use_the_ruleset(api)
        use_a_lab(api)
        if os.geteuid() == 0:
            adopt_a_namespace(api)
        with tempfile.TemporaryDirectory() as directory:
            use_a_wrap(api, directory)
        left = {call for call in api.uncalled if os.geteuid() == 0 or 'adopted' not in call[1]}
        assert not left, f'these operations were not called: {left}'
    finally:
        severd.terminate()
assert severd.returncode == 0
