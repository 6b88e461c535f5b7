# Written from manifests/chart/templates/manager/resourcequota.yaml by manifests/render.sh: change it there.
---
# Some clusters, including GKE, admit pods of this PriorityClass outside kube-system only if
# a ResourceQuota covers them. This quota does not limit other pods.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: quorate-critical-pods
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
spec:
  hard:
    pods: "32"
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [system-cluster-critical]
