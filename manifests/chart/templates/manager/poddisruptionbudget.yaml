{{- if not .Values.externalBackupsOnly -}}
{{- range ternary (list "manager") (list "manager" "webhook") (empty (include "quorate.isOn" .Values.webhook.separate)) }}
---
# A node drain must not evict the last replica.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  minAvailable: 1
  # Unready replicas serve no requests, so crash-looping replicas must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}
