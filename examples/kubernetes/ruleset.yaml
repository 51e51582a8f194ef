# A Ruleset written by hand, for the pods of raftkv.yaml.
#
#     kubectl apply -f ruleset.yaml
#     kubectl get ruleset example -o yaml      # The status has a report from each host.
#     kubectl delete -f ruleset.yaml           # This ends the faults early.
apiVersion: sever.internal/v1alpha1
kind: Ruleset
metadata: {name: example}
spec:
  pods: [{selector: app=db}]
  duration: 10m # The hosts end all faults this long after the resource was created.
  partitions:
    - {name: alone, isolate: db-0}
  faults:
    - {name: slow, type: latency, link: "db-1<->db-2", delay_ns: 50000000}
