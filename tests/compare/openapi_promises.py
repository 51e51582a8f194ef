"""Turns an OpenAPI description into statements on which a client may rely.

A compatible change only adds statements. They contain no prose, and no names of schemas. What a
request requires is a single statement, so a relaxed requirement is reported as well."""
from collections.abc import Iterator
from dataclasses import dataclass

METHODS = ('get', 'head', 'put', 'post', 'patch', 'delete', 'options')


def resolve(description: dict, value: dict) -> dict:
    if '$ref' not in value:
        return value
    target = description
    for key in value['$ref'].split('/')[1:]:
        target = target[key]
    return resolve(description, target)


@dataclass
class Reader:
    """Reads either the requests or the responses."""
    description: dict
    is_request: bool

    def list_children(self, schema: dict) -> Iterator[tuple[str, dict]]:
        """Yields each inner schema, with what it adds to the path."""
        for name, member in schema.get('properties', {}).items():
            yield f'.{name}', member
        for key, suffix in ('items', '[]'), ('additionalProperties', '.*'):
            if isinstance(schema.get(key), dict):
                yield suffix, schema[key]
        if 'discriminator' in schema:
            for name, reference in schema['discriminator']['mapping'].items():
                yield f'({name})', {'$ref': reference}
            return
        for key in 'allOf', 'anyOf', 'oneOf':
            for choice in schema.get(key, []):
                yield '', choice

    def read_schema(self, path: str, schema: dict, parents: tuple[dict, ...] = ()) -> Iterator[str]:
        yield path
        schema = resolve(self.description, schema)
        if schema in parents:
            return
        types = schema.get('type', [])
        for name in [types] if isinstance(types, str) else types:
            yield f'{path} has the type {name}'
        for value in schema.get('enum', []):
            yield f'{path} may be {value}'
        required = sorted(schema.get('required', []))
        if not self.is_request:
            yield from (f'{path}.{name} is always present' for name in required)
        elif 'properties' in schema:
            yield f'{path} requires only {required}'
        for suffix, child in self.list_children(schema):
            yield from self.read_schema(path + suffix, child, (*parents, schema))

    def read_body(self, path: str, body: dict) -> Iterator[str]:
        yield path
        for media_type, content in resolve(self.description, body).get('content', {}).items():
            yield from self.read_schema(f'{path} {media_type} ', content.get('schema', {}))


def read_operation(description: dict, route: str, operation: dict,
                   shared_parameters: list[dict]) -> Iterator[str]:
    request, response = Reader(description, is_request=True), Reader(description, is_request=False)
    required = []
    for parameter in shared_parameters + operation.get('parameters', []):
        parameter = resolve(description, parameter)
        name = f'{parameter["in"]} {parameter["name"]}'
        yield from request.read_schema(f'{route} {name}', parameter.get('schema', {}))
        if parameter.get('required'):
            required.append(name)
    body = resolve(description, operation.get('requestBody', {}))
    if body.get('required'):
        required.append('body')
    yield f'{route} requires only {sorted(required)}'
    yield from request.read_body(f'{route} request', body)
    for status, body in operation['responses'].items():
        yield from response.read_body(f'{route} {status}', body)


def list_promises(description: dict) -> set[str]:
    promises: set[str] = set()
    for path, item in description['paths'].items():
        for method in item.keys() & METHODS:
            promises.update(read_operation(description, f'{method.upper()} {path}', item[method],
                                           item.get('parameters', [])))
    return promises
