primary: mkdir -p a && exec redis-server --port 7001 --dir a --appendonly yes --appendfsync always --repl-diskless-sync-delay 0
replica: mkdir -p b && exec redis-server --port 7002 --dir b --appendonly yes --appendfsync always --replicaof 127.0.0.1 7001
