{{- $name := .Release.Name }}
{{- $labels := include "labels" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: {{ .Values.podManagementPolicy }}
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {example.com/revision: {{ quote .Values.revision }}}
    spec:
      {{- if .Values.hasBudget }}
      serviceAccountName: {{ $name }}
      {{- end }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: 3
      {{- if .Values.node }}
      nodeSelector: {kubernetes.io/hostname: {{ .Values.node }}}
      {{- else }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
      {{- end }}
      containers:
      - name: etcd
        {{- include (ternary "scriptedContainer" "upstreamContainer" (empty .Values.upstreamImage)) . | nindent 8 }}
        {{- include "probes" . | nindent 8 }}
        resources: {requests: {cpu: 1m}}
        volumeMounts:
        - {name: data, mountPath: /data}
        {{- if not .Values.upstreamImage }}
        - {name: scripts, mountPath: /scripts}
        {{- end }}
        {{- if .Values.tls }}
        - {name: certs, mountPath: /certs}
        {{- end }}
        {{- if .Values.hasExtraConfig }}
        - {name: extra, mountPath: /extra}
        {{- end }}
        {{- if .Values.hasSnapshotVolume }}
        - {name: snapshots, mountPath: /snapshots}
        {{- end }}
      volumes:
      {{- if not .Values.isPersistent }}
      - {name: data, emptyDir: {}}
      {{- end }}
      {{- if not .Values.upstreamImage }}
      - {name: scripts, configMap: {name: {{ $name }}-scripts}}
      {{- end }}
      {{- if .Values.tls }}
      - {name: certs, secret: {secretName: {{ $name }}-certs}}
      {{- end }}
      {{- if .Values.hasExtraConfig }}
      - {name: extra, configMap: {name: {{ $name }}-extra}}
      {{- end }}
      {{- if .Values.hasSnapshotVolume }}
      - {name: snapshots, persistentVolumeClaim: {claimName: {{ $name }}-snapshots}}
      {{- end }}
  {{- if .Values.isPersistent }}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  {{- end }}
