{{- define "quorate.image" -}}
{{- $i := .Values.image -}}
{{- with $i.registry }}{{ . | trimSuffix "/" }}/{{ end }}{{ $i.repository }}
{{- if $i.digest }}@{{ $i.digest }}{{ else }}:{{ $i.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* 86% of the memory limit if it is given in Mi or Gi, and otherwise empty. It takes a container's resources. */}}
{{- define "quorate.softMemoryLimit" -}}
{{- $limit := dig "limits" "memory" "" (. | default dict) | toString -}}
{{- $unit := regexFind "(Mi|Gi)$" $limit -}}
{{- if $unit -}}
{{- $mebibytes := mul (regexFind "^[0-9]+" $limit | int) (ternary 1024 1 (eq $unit "Gi")) -}}
{{- div (mul $mebibytes 86) 100 }}MiB
{{- end }}
{{- end }}

{{/* Non-empty unless a value is false. A release that reuses its values lacks the newer defaults. */}}
{{- define "quorate.isOn" -}}
{{- if ne (toString .) "false" }}true{{ end }}
{{- end }}

{{/* Non-empty if the controllers of a kind run. It takes the root, and "etcd" or "talos". */}}
{{- define "quorate.runs" -}}
{{- $values := (index . 0).Values.AsMap }}
{{- if not $values.externalBackupsOnly }}{{ include "quorate.isOn" (dig "controllers" (index . 1) true $values) }}{{ end }}
{{- end }}

{{/* The pod settings that the manager and the webhook share. It takes the root and a component. */}}
{{- define "quorate.podTemplate" -}}
{{- $component := index . 1 }}
{{- with index . 0 }}
{{- $own := ternary .Values.webhook (dict) (eq $component "webhook") -}}
metadata:
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/component: {{ $component }}
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- $evictable := dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "scratch,restore-keys" }}
  {{- with merge (dict) (.Values.podAnnotations | default dict) (ternary $evictable (dict) (eq $component "manager")) }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ . }}
  {{- end }}
  # Longer than the shutdown delay (15s) plus the time to finish open requests (10s).
  terminationGracePeriodSeconds: 45
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with dig "nodeSelector" .Values.nodeSelector $own }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with dig "tolerations" .Values.tolerations $own }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- else }}
  {{- if .Values.externalBackupsOnly }}
  # The cluster may have no workers, or keep them from etcd's port.
  tolerations:
  - {key: node-role.kubernetes.io/control-plane, operator: Exists}
  - {key: node-role.kubernetes.io/etcd, operator: Exists}
  - {key: CriticalAddonsOnly, operator: Exists}
  {{- end }}
  {{- end }}
  {{- with dig "affinity" .Values.affinity $own }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    {{- $ids := .Values.securityContext | default dict }}
    {{- if not $ids.assignedByPlatform }}
    {{- $user := $ids.runAsUser | default 65532 | int64 }}
    runAsUser: {{ $user }}
    runAsGroup: {{ dig "runAsGroup" $user $ids | int64 }}
    {{- end }}
    seccompProfile:
      type: RuntimeDefault
  topologySpreadConstraints:
  {{- $selector := dict "matchLabels" (dict "app.kubernetes.io/name" "quorate" "app.kubernetes.io/component" $component) }}
  {{- range dig "topologySpreadConstraints" .Values.topologySpreadConstraints $own }}
  {{- set (deepCopy .) "labelSelector" (dig "labelSelector" $selector .) | list | toYaml | nindent 2 }}
  {{- else }}
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        app.kubernetes.io/name: quorate
        app.kubernetes.io/component: {{ $component }}
    matchLabelKeys: [pod-template-hash]
  {{- end }}
{{- end }}
{{- end }}

{{/* The container settings that the manager and the webhook share. It takes the root, and the fields of the probes' address. */}}
{{- define "quorate.container" -}}
{{- $root := index . 0 }}
{{- $probes := index . 1 -}}
image: {{ include "quorate.image" $root }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
readinessProbe:
  httpGet: {path: /readyz, {{ $probes -}} }
  periodSeconds: 2
  failureThreshold: 3
  timeoutSeconds: 3
livenessProbe:
  httpGet: {path: /healthz, {{ $probes -}} }
  periodSeconds: 10
  failureThreshold: 6
  timeoutSeconds: 3
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/*
A role and its binding. It takes a dict of root, name, purpose, account, and the rules as text: "cluster" for
those that always apply to the whole cluster, and "namespaced" for those that watchNamespaces confines.
*/}}
{{- define "quorate.grant" -}}
{{- $namespaces := .root.Values.watchNamespaces | default list | uniq }}
{{- $rules := dict "" (print (ternary .namespaced "" (empty $namespaces)) .cluster) }}
{{- range $namespaces }}{{ $_ := set $rules . $.namespaced }}{{ end }}
{{- range $namespace, $text := $rules }}
{{- if trim $text }}
{{- $kind := ternary "ClusterRole" "Role" (empty $namespace) }}
---
# {{ $.purpose }}
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $.name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels:
    app.kubernetes.io/name: quorate
rules:
{{ trim $text }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $.name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $.name }}
subjects:
- kind: ServiceAccount
  name: {{ $.account }}
  namespace: {{ $.root.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}
