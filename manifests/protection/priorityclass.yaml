# The default priority of an Etcd's pods. Kubernetes refuses a pod whose PriorityClass does not exist,
# so an uninstall keeps this class. The value is immutable. It is above that of ordinary workloads, and
# leaves room for those that a member depends on, such as storage and network plugins.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: quorate-etcd
  labels:
    app.kubernetes.io/name: quorate
value: 100000000
preemptionPolicy: Never
description: Keeps ordinary workloads from displacing the members of Quorate's Etcds.
