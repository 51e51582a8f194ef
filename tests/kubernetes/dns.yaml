# CoreDNS for the test cluster. It answers only for the cluster's own names, and forwards nothing.
apiVersion: v1
kind: ServiceAccount
metadata: {name: dns, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: dns}
rules:
  - apiGroups: ["", discovery.k8s.io]
    resources: [services, pods, namespaces, endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: dns}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: dns}
subjects: [{kind: ServiceAccount, name: dns, namespace: kube-system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: dns, namespace: kube-system}
data:
  Corefile: |
    .:53 {
      ready
      kubernetes cluster.local
    }
---
apiVersion: v1
kind: Service
metadata: {name: dns, namespace: kube-system}
spec:
  clusterIP: 10.96.0.10
  selector: {app: dns}
  ports: [{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53}]
---
apiVersion: v1
kind: Pod
metadata: {name: dns, namespace: kube-system, labels: {app: dns}}
spec:
  serviceAccountName: dns
  nodeName: h1
  volumes: [{name: configuration, configMap: {name: dns}}]
  containers:
    - name: dns
      image: coredns:latest
      imagePullPolicy: Never
      command: [coredns, -conf, /configuration/Corefile]
      volumeMounts: [{name: configuration, mountPath: /configuration}]
      readinessProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 2}
