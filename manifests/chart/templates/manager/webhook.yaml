{{- if and (include "quorate.isOn" .Values.webhook.separate) (not .Values.externalBackupsOnly) }}
{{- $resources := dig "resources" .Values.resources .Values.webhook }}
{{- $port := int .Values.webhook.port }}
{{- $probes := "port: probes" }}
{{- if .Values.webhook.hostNetwork }}
{{- $port = ternary 10270 $port (eq $port 10250) }}
{{- if or (and (ge $port 10246) (le $port 10259)) (gt $port 65533) }}
{{- fail "with webhook.hostNetwork, webhook.port and the next two ports must be free on the node, where Kubernetes uses 10248 to 10259" }}
{{- end }}
{{- $probes = printf "host: 127.0.0.1, port: %d" (add $port 1) }}
{{- end -}}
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
      {{- if .Values.webhook.hostNetwork }}
      # A new pod may need the node, and so the port, of an old one.
      maxUnavailable: 1
      maxSurge: 0
      {{- else }}
      maxUnavailable: 0
      maxSurge: 1
      {{- end }}
  template:
    {{- include "quorate.podTemplate" (list . "webhook") | nindent 4 }}
      serviceAccountName: quorate-webhook
      {{- if .Values.webhook.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- if or .Values.webhook.volumes .Values.webhook.clientCASecret }}
      volumes:
      {{- end }}
      {{- with .Values.webhook.volumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.webhook.clientCASecret }}
      - name: webhook-clients
        secret:
          secretName: {{ . }}
          items: [{key: ca.crt, path: ca.crt}]
      {{- end }}
      containers:
      # The pod is ready once a TLS handshake with its own webhook succeeds against the CA
      # that the API server trusts. It becomes unready when shutdown starts.
      - name: webhook
        {{- include "quorate.container" (list . $probes) | nindent 8 }}
        resources:
          {{- toYaml $resources | nindent 10 }}
        args:
        - manager
        {{- if .Values.webhook.clientCASecret }}
        - --webhook-client-ca=/etc/quorate/webhook-clients/ca.crt
        {{- end }}
        {{- with .Values.watchNamespaces }}
        - --watch-namespaces={{ join "," (uniq .) }}
        {{- end }}
        {{- with .Values.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if .Values.webhook.hostNetwork }}
        # These two servers have no authentication, so they stay off the node's addresses.
        - --health-bind-address=127.0.0.1:{{ add $port 1 }}
        - --metrics-bind-address=127.0.0.1:{{ add $port 2 }}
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
        {{- with include "quorate.softMemoryLimit" $resources }}
        - name: GOMEMLIMIT
          value: {{ . }}
        {{- end }}
        - name: QUORATE_WEBHOOK_ADDRESS
          value: ":{{ $port }}"
        {{- with .Values.webhook.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        ports:
        - name: webhook
          containerPort: {{ $port }}
        {{- if not .Values.webhook.hostNetwork }}
        - name: probes
          containerPort: 8081
        - name: metrics
          containerPort: 8080
        {{- end }}
        {{- if or .Values.webhook.volumeMounts .Values.webhook.clientCASecret }}
        volumeMounts:
        {{- end }}
        {{- with .Values.webhook.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if .Values.webhook.clientCASecret }}
        - name: webhook-clients
          mountPath: /etc/quorate/webhook-clients
          readOnly: true
        {{- end }}
{{- end }}
