# The user adds a probe and an expectation to a saved test.
echo 'db: redis-server --bind 127.0.0.1 --port 7001 --appendonly yes --appendfsync no' >Procfile
"$1" try --only 'kill all' --save saved Procfile
sed -i '/^expect:/a\  - all nodes come back' saved/kill-all.yaml
echo 'probes: {ping: {shell: "redis-cli -e -p {port} ping"}}' >>saved/kill-all.yaml
sever test saved/kill-all.yaml
