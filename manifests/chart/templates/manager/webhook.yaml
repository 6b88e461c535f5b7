{{- if include "quorate.isOn" .Values.webhook.separate -}}
# The admission webhook fails closed, so it runs apart from the controllers, which talk to
# servers that users control.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-webhook
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/component: webhook
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: webhook
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    {{- include "quorate.podTemplate" (list . "webhook") | nindent 4 }}
      serviceAccountName: quorate-webhook
      {{- with .Values.webhook.clientCASecret }}
      volumes:
      - name: webhook-clients
        secret:
          secretName: {{ . }}
          items: [{key: ca.crt, path: ca.crt}]
      {{- end }}
      containers:
      # The pod is ready once a TLS handshake with its own webhook succeeds against the CA
      # that the API server trusts. It becomes unready when shutdown starts.
      - name: webhook
        {{- include "quorate.container" . | nindent 8 }}
        resources:
          {{- toYaml .Values.resources | nindent 10 }}
        args:
        - manager
        {{- if .Values.webhook.clientCASecret }}
        - --webhook-client-ca=/etc/quorate/webhook-clients/ca.crt
        {{- end }}
        {{- with .Values.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: QUORATE_ROLE
          value: webhook
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        {{- with include "quorate.softMemoryLimit" . }}
        - name: GOMEMLIMIT
          value: {{ . }}
        {{- end }}
        - name: QUORATE_WEBHOOK_ADDRESS
          value: ":{{ .Values.webhook.port }}"
        ports:
        - name: webhook
          containerPort: {{ .Values.webhook.port }}
        - name: probes
          containerPort: 8081
        - name: metrics
          containerPort: 8080
        {{- if .Values.webhook.clientCASecret }}
        volumeMounts:
        - name: webhook-clients
          mountPath: /etc/quorate/webhook-clients
          readOnly: true
        {{- end }}
{{- end }}
