{{- if hasPrefix "system-" .Values.priorityClassName }}
# Some clusters, including GKE, admit pods of this PriorityClass outside kube-system only if
# a ResourceQuota covers them. This quota does not limit other pods.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: quorate-critical-pods
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  hard:
    pods: "32"
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [{{ .Values.priorityClassName }}]
{{- end }}
