# The user enables the probe that a comment suggests, and appends an expectation.
cat >Procfile <<'END'
db: redis-server --bind 127.0.0.1 --port 7001 --appendonly yes --appendfsync no
web: python3 -m http.server --bind 127.0.0.1 7002
END
"$1" init Procfile
sed -Ei 's/^# (probes:|  health:)/\1/' chaos.yaml
grep -q ^probes: chaos.yaml
echo '  - all nodes come back' >>chaos.yaml
sed -i 's/^nemesis: random/timeline: [{at: 2s, restart: web}, {at: 4s, restart: db}]/' chaos.yaml
sever run chaos.yaml --duration 15s
