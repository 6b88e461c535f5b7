# Written from manifests/chart/templates/manager/poddisruptionbudget.yaml by manifests/render.sh: change it there.
---
# A node drain must not evict the last replica.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate-manager
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
spec:
  minAvailable: 1
  # Unready replicas serve no requests, so crash-looping replicas must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: manager
---
# A node drain must not evict the last replica.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate-webhook
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
spec:
  minAvailable: 1
  # Unready replicas serve no requests, so crash-looping replicas must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: webhook
