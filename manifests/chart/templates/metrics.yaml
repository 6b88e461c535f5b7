{{- if or .Values.metrics.service .Values.metrics.serviceMonitor }}
apiVersion: v1
kind: Service
metadata:
  name: quorate-metrics
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/component: metrics
spec:
  # Include unready replicas, whose metrics matter most.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: quorate
  ports:
  - name: metrics
    port: 8080
    targetPort: metrics
    protocol: TCP
{{- end }}
{{- if .Values.metrics.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: quorate
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    {{- with .Values.metrics.serviceMonitorLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: metrics
  endpoints:
  - port: metrics
    # Keep the metrics' namespace label, which is the Etcd's namespace, not the manager's.
    honorLabels: true
{{- end }}
{{- if .Values.metrics.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: quorate-etcd
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    {{- with .Values.metrics.serviceMonitorLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    {{- with .Values.watchNamespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd
      app.kubernetes.io/managed-by: quorate
  podMetricsEndpoints:
  - port: metrics
    # The alerts and the dashboard tell these members from other etcds by this label.
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance]
      targetLabel: etcd
{{- end }}
{{- if .Values.metrics.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: quorate
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    {{- with .Values.metrics.serviceMonitorLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- $manual := "https://github.com/quorate/quorate/blob/main/docs" }}
  {{- $alerts := .Files.Get "files/alerts.yaml" }}
  {{- if or .Values.externalBackupsOnly .Values.webhook.hostNetwork }}
  {{- /* Prometheus has no webhook to scrape, so this alert would always fire. */}}
  {{- $alerts = regexReplaceAll "  - alert: QuorateWebhookDown\n(    .*\n)+" $alerts "" }}
  {{- end }}
  {{- $alerts | replace $manual (.Values.metrics.manualURL | default $manual | trimSuffix "/") | nindent 2 }}
{{- end }}
{{- if .Values.metrics.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    grafana_dashboard: "1"
data:
  quorate.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
