{{- $name := .Release.Name }}
{{- $labels := include "labels" . }}
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}-headless, labels: {{ $labels }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  selector: {{ $labels }}
  ports: [{port: 2379}]
{{- if not .Values.upstreamImage }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ $name }}-scripts, labels: {{ $labels }}}
data:
  {{- (.Files.Glob "*.sh").AsConfig | nindent 2 }}
{{- end }}
{{- if .Values.hasExtraConfig }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ $name }}-extra, labels: {{ $labels }}}
{{- end }}
{{- with .Values.password }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-credentials, labels: {{ $labels }}}
stringData: { {{- $.Values.passwordKey }}: {{ . }}}
{{- end }}
{{- with .Values.tls }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-certs, labels: {{ $labels }}}
stringData:
  ca.crt: {{ quote .ca }}
  server.pem: {{ quote .serverCrt }}
  server-key.pem: {{ quote .serverKey }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-client-certs, labels: {{ $labels }}}
type: kubernetes.io/tls
stringData:
  tls.crt: {{ quote .clientCrt }}
  tls.key: {{ quote .clientKey }}
{{- end }}
{{- if .Values.hasBudget }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}, labels: {{ $labels }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  minAvailable: 51%
  selector: {matchLabels: {{ $labels }}}
{{- end }}
{{- if .Values.hasNetworkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  podSelector: {matchLabels: {{ $labels }}}
  ingress: [{ports: [{port: 2379}, {port: 2380}]}]
{{- end }}
{{- if .Values.hasSnapshotVolume }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ $name }}-snapshots, labels: {{ $labels }}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
{{- end }}
