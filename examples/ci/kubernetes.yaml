# severd runs as a sidecar, and the application reaches its database through it. The control API is
# reachable only from inside the pod. To use severctl from your machine, forward the port:
#     kubectl port-forward pod/app 8474
#     severctl cut app db; severctl heal
apiVersion: v1
kind: ConfigMap
metadata: {name: severd}
data:
  ruleset.json: |
    {"nodes": [{"name": "app"}, {"name": "db"}],
     "routes": [{"name": "db", "protocol": "tcp", "listen": "127.0.0.1:6379", "upstream": "db:6379", "from": "app", "to": "db"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  containers:
    - name: app # your application, which connects to 127.0.0.1:6379 instead of db:6379
      image: sever
      command: [sleep, infinity]
    - name: severd
      image: severd
      args: [--ruleset=/etc/severd/ruleset.json]
      livenessProbe: {exec: {command: [severd, --healthcheck]}}
      # NET_ADMIN lets a cut drop packets. Without it, a cut only stalls traffic.
      securityContext: {capabilities: {add: [NET_ADMIN]}}
      volumeMounts: [{name: severd, mountPath: /etc/severd}]
  volumes:
    - {name: severd, configMap: {name: severd}}
