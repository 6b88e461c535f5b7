{{- define "labels" }}{{ dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name | toJson }}{{ end }}

{{- define "domain" }}{{ .Release.Name }}-headless.{{ .Release.Namespace }}.svc.cluster.local{{ end }}

{{- define "initialCluster" }}
{{- range $i := until (int .Values.replicas) }}
{{- if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}=http://{{ $.Release.Name }}-{{ $i }}.{{ include "domain" $ }}:2380
{{- end }}
{{- end }}

{{/* What the pods' scripts and the Job's have in common. */}}
{{- define "scriptEnvironment" -}}
- {name: DOMAIN, value: {{ include "domain" . }}}
- {name: ETCDCTL_ENDPOINTS, value: "http://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:2379"}
{{- if .Values.removesMembersOnUpgrade }}
- {name: ETCD_INITIAL_CLUSTER, value: {{ include "initialCluster" . | quote }}}
{{- end }}
{{- if .Values.password }}
- {name: PASSWORD, valueFrom: {secretKeyRef: {name: {{ .Release.Name }}-credentials, key: {{ .Values.passwordKey }}}}}
- {name: ETCDCTL_USER, value: "root:$(PASSWORD)"}
{{- end }}
{{- end }}

{{- define "scriptedContainer" -}}
image: example.com/etcd-with-shell:1
command: [/bin/sh, /scripts/start.sh]
env:
{{ include "scriptEnvironment" . }}
- {name: MEMBER_PREFIX, value: {{ .Values.memberPrefix | replace "etcd" .Release.Name }}}
- {name: REPLACES_OLD_MEMBER, value: {{ quote .Values.replacesOldMember }}}
- {name: START_DELAY, value: {{ quote .Values.startDelay }}}
- {name: TRIAL_SECONDS, value: {{ quote .Values.trialSeconds }}}
{{- if .Values.password }}
- {name: ETCD_DATA_DIR, value: /data/etcd}
- {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
- {name: ETCD_BCRYPT_COST, value: "4"}
{{- end }}
{{- if .Values.removesMemberOnStop }}
lifecycle: {preStop: {exec: {command: [/bin/sh, /scripts/leave.sh]}}}
{{- end }}
{{- end }}

{{- define "upstreamContainer" -}}
{{- $scheme := ternary "http" "https" (empty .Values.tls) -}}
image: {{ .Values.upstreamImage }}
command: [/usr/local/bin/etcd]
args:
- --name=$(POD)
- --data-dir=/data/etcd
- --listen-client-urls={{ $scheme }}://0.0.0.0:2379
- --listen-peer-urls=http://0.0.0.0:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --advertise-client-urls={{ $scheme }}://$(POD).{{ include "domain" . }}:2379
- --initial-advertise-peer-urls=http://$(POD).{{ include "domain" . }}:2380
- --initial-cluster={{ include "initialCluster" . }}
- --initial-cluster-state={{ .Values.clusterState }}
- --quota-backend-bytes={{ int64 .Values.quota }}
- --bcrypt-cost=4
{{- if .Values.tls }}
- --client-cert-auth
- --trusted-ca-file=/certs/ca.crt
- --cert-file=/certs/server.pem
- --key-file=/certs/server-key.pem
{{- end }}
env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
{{- end }}

{{- define "probes" -}}
{{- if eq .Values.probe "early" -}}
readinessProbe: {exec: {command: [/bin/sh, -c, "true"]}, periodSeconds: 5, timeoutSeconds: 10}
{{- else if eq .Values.probe "etcdctl" -}}
readinessProbe:
  exec: {command: [/bin/sh, -c, "ETCDCTL_ENDPOINTS=http://127.0.0.1:2379 etcdctl endpoint health"]}
  initialDelaySeconds: {{ add .Values.trialSeconds .Values.startDelay 1 }}
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 5
{{- else if eq .Values.probe "http" -}}
startupProbe: {httpGet: {path: /health, port: 2381}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 150}
livenessProbe: {httpGet: {path: /health, port: 2381}, periodSeconds: 10, timeoutSeconds: 5}
readinessProbe: {httpGet: {path: "/health?serializable=true", port: 2381}, periodSeconds: 2, timeoutSeconds: 5}
{{- end }}
{{- end }}
