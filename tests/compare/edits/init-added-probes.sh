# The user adds probes for the application beside a store, and chooses the faults.
cat >Procfile <<'END'
db: redis-server --bind 127.0.0.1 --port 7001 --appendonly yes --appendfsync no
web: python3 -m http.server --bind 127.0.0.1 7002
END
"$1" init Procfile
cat >>chaos.yaml <<'END'
probes:
  named: {get: "http://localhost:7002/", nodes: [web]}
  unnamed: {get: "http://localhost:7002/"}
  command: {shell: "curl -fs localhost:{port}", nodes: web, every: 500ms}
END
sed -i 's/^nemesis: random/timeline: [{at: 2s, restart: web}, {at: 4s, restart: db}]/' chaos.yaml
sever run chaos.yaml --duration 15s
