# The user copies a recorded test into the project, and adds a probe.
echo 'web: python3 -m http.server --bind 127.0.0.1 7002' >Procfile
mkfifo ready
"$1" wrap --json --out out Procfile >ready &
exec 3<ready
read -r _ <&3
export SEVER_URL=unix:$PWD/out/severd.sock
severctl restart web
severctl wait ready
unset SEVER_URL
kill $!
wait $!
cp out/replay.yaml recorded.yaml
grep -q ^probes: recorded.yaml || echo probes: >>recorded.yaml
sed -i '/^probes:/a\  home: {get: "http://localhost:7002/", nodes: [web]}' recorded.yaml
sever run recorded.yaml
