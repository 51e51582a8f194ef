// Serves a set over HTTP, which DuckDB stores in the working directory.
// Usage: node server.js CHECKPOINT-THRESHOLD
// The server exits with 12 if the database cannot be opened, or has to be opened again.
const http = require('node:http');
const { DuckDBInstance } = require('@duckdb/node-api');

const STATEMENTS = {
    add: (n) => `insert into s values (${n}, repeat(md5('${n}'), 16))`,
    remove: (n) => `delete from s where n = ${n}`,
    all: () => 'select n from s',
};

async function handle(database, request, response) {
    const [, name, value] = request.url.split('/');
    const connection = await database.connect();
    try {
        const result = await connection.runAndReadAll(STATEMENTS[name](Number(value)));
        response.end(result.getRows().join(' '));
    } catch (error) {
        console.error(request.url, error.message);
        response.writeHead(500).end(error.message);
        if (/FATAL|invalidated/.test(error.message)) process.exit(12);
    }
    connection.closeSync();
}

async function main() {
    const database = await DuckDBInstance.create('set.db', {
        checkpoint_threshold: process.argv[2],
        threads: '2',
        autoinstall_known_extensions: 'false',
    });
    const connection = await database.connect();
    await connection.run('create table if not exists s (n bigint primary key, pad varchar)');
    http.createServer((request, response) => handle(database, request, response)).listen(8080);
}

main().catch((error) => {
    console.error('cannot open the database:', error.message);
    process.exit(12);
});
