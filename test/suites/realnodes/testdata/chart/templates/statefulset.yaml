{{- $name := .Release.Name }}
{{- $labels := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" $name | toJson }}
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
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ $name }}-scripts, labels: {{ $labels }}}
data:
  {{- (.Files.Glob "*.sh").AsConfig | nindent 2 }}
{{- if or .Values.password .Values.tls }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-credentials, labels: {{ $labels }}}
stringData:
  {{- with .Values.password }}
  password: {{ . }}
  {{- end }}
  {{- with .Values.tls }}
  ca.crt: {{ quote .ca }}
  tls.crt: {{ quote .crt }}
  tls.key: {{ quote .key }}
  {{- end }}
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
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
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
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
      containers:
      - name: etcd
        image: example.com/etcd-with-shell:1
        command: [/bin/sh, /scripts/start.sh]
        resources: {requests: {cpu: 1m}}
        {{- if .Values.tls }}
        args:
        - --listen-client-urls=https://0.0.0.0:2379
        - --client-cert-auth
        - --trusted-ca-file=/credentials/ca.crt
        - --cert-file=/credentials/tls.crt
        - --key-file=/credentials/tls.key
        {{- end }}
        env:
        - {name: DOMAIN, value: {{ $name }}-headless.{{ .Release.Namespace }}.svc.cluster.local}
        - {name: SCHEME, value: {{ ternary "http" "https" (empty .Values.tls) }}}
        - {name: MEMBER_PREFIX, value: {{ .Values.memberPrefix | replace "etcd" $name }}}
        - {name: START_DELAY, value: {{ quote .Values.startDelay }}}
        - {name: ETCDCTL_ENDPOINTS, value: "$(SCHEME)://{{ $name }}.{{ .Release.Namespace }}.svc:2379"}
        {{- if .Values.password }}
        - {name: PASSWORD, valueFrom: {secretKeyRef: {name: {{ $name }}-credentials, key: password}}}
        - {name: ETCDCTL_USER, value: "root:$(PASSWORD)"}
        - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
        - {name: ETCD_BCRYPT_COST, value: "4"}
        {{- end }}
        {{- if .Values.tls }}
        - {name: ETCDCTL_CACERT, value: /credentials/ca.crt}
        - {name: ETCDCTL_CERT, value: /credentials/tls.crt}
        - {name: ETCDCTL_KEY, value: /credentials/tls.key}
        {{- end }}
        {{- if .Values.hasProbe }}
        readinessProbe: {exec: {command: [/bin/sh, -c, "true"]}, periodSeconds: 5, timeoutSeconds: 10}
        {{- end }}
        {{- if .Values.removesMemberOnStop }}
        lifecycle: {preStop: {exec: {command: [/bin/sh, /scripts/leave.sh]}}}
        {{- end }}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: scripts, mountPath: /scripts}
        {{- if .Values.tls }}
        - {name: credentials, mountPath: /credentials}
        {{- end }}
      volumes:
      - {name: scripts, configMap: {name: {{ $name }}-scripts}}
      {{- if .Values.tls }}
      - {name: credentials, secret: {secretName: {{ $name }}-credentials}}
      {{- end }}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
