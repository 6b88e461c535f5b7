{{- $servesWebhook := not (or .Values.externalBackupsOnly (include "quorate.isOn" .Values.webhook.separate)) }}
{{- if and $servesWebhook .Values.webhook.hostNetwork }}
{{- fail "webhook.hostNetwork needs webhook.separate=true, because the controllers must not run in the node's network" }}
{{- end }}
{{- $scratch := merge (dict) (dig "scratch" (dict) .Values.AsMap) (dict "size" "120Gi" "request" "1Gi") }}
{{- $extraNames := list }}
{{- range .Values.extraEnv }}
{{- $extraNames = append $extraNames (upper .name) }}
{{- end }}
{{- $hasProxy := or .Values.http_proxy .Values.https_proxy (has "HTTP_PROXY" $extraNames) (has "HTTPS_PROXY" $extraNames) }}
{{- $clientCA := ternary .Values.webhook.clientCASecret "" $servesWebhook -}}
# The controllers. One replica is the leader, and the others stand by.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-manager
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/component: manager
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
      app.kubernetes.io/component: manager
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    {{- include "quorate.podTemplate" (list . "manager") | nindent 4 }}
      serviceAccountName: quorate-controller
      volumes:
      # Room for two snapshots each of Etcds and of Talos clusters, and for three copies in a restore.
      - name: scratch
        emptyDir:
          sizeLimit: {{ $scratch.size }}
      # Holds the keys of a live restore in memory for the lifetime of the pod.
      - name: restore-keys
        emptyDir: {medium: Memory, sizeLimit: 4Mi}
      {{- with $clientCA }}
      - name: webhook-clients
        secret:
          secretName: {{ . }}
          items: [{key: ca.crt, path: ca.crt}]
      {{- end }}
      {{- with .Values.volumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
      - name: manager
        {{- include "quorate.container" (list . "port: probes") | nindent 8 }}
        resources:
          {{- merge (deepCopy (.Values.resources | default dict)) (dict "requests" (dict "ephemeral-storage" $scratch.request)) | toYaml | nindent 10 }}
        args:
        - manager
        - --restore-dir=/tmp/restores
        - --restore-keys-dir=/var/run/quorate/restore-keys
        {{- if $clientCA }}
        - --webhook-client-ca=/etc/quorate/webhook-clients/ca.crt
        {{- end }}
        {{- with .Values.watchNamespaces }}
        - --watch-namespaces={{ join "," (uniq .) }}
        {{- end }}
        {{- range $kind := list "etcd" "talos" }}
        {{- if not (include "quorate.isOn" (dig "controllers" $kind true $.Values.AsMap)) }}
        - --disable-{{ $kind }}
        {{- end }}
        {{- end }}
        {{- if ne (toString .Values.componentProtection) "Deny" }}
        - --disable-reservations
        {{- end }}
        {{- if not (include "quorate.isOn" .Values.reportKeyPrefixes) }}
        - --hide-key-prefixes
        {{- end }}
        {{- if ne (toString $scratch.size) "120Gi" }}
        - --scratch-size={{ $scratch.size }}
        {{- end }}
        {{- range $name, $value := .Values.restorePods }}
        {{- with $value }}
        - {{ printf "--restore-%s=%s" (replace "_" "-" $name) . | quote }}
        {{- end }}
        {{- end }}
        {{- if and $hasProxy (not (.Values.restorePods | default dict | values | compact)) }}
        # The pods of a restore do not get the manager's proxy, so RestoreReady is checked without it.
        - --restore-no-proxy=*
        {{- end }}
        {{- with .Values.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        # A restore wipes the manager's own control plane node last.
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: POD_SERVICE_ACCOUNT
          valueFrom:
            fieldRef:
              fieldPath: spec.serviceAccountName
        # The next two variables configure the member pods. They have no value by default,
        # so that a value set with kubectl set env survives the next apply.
        # QUORATE_IMAGE is the image that contains quorate-guard. Defaults to this pod's
        # image.
        - name: QUORATE_IMAGE
        # The etcd image, such as registry.example.com/etcd:v{version}. {version} is
        # replaced with the etcd version. Defaults to the etcd project's image.
        - name: QUORATE_ETCD_IMAGE
          {{- with .Values.etcdImage }}
          value: {{ . | quote }}
          {{- end }}
        {{- with include "quorate.softMemoryLimit" .Values.resources }}
        # Set below the memory limit, so that garbage is collected before an OOM kill.
        - name: GOMEMLIMIT
          value: {{ . }}
        {{- end }}
        # The manager reads its own pod to find the image for the members' agent.
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        {{- range $name := list "http_proxy" "https_proxy" }}
        {{- with index $.Values $name }}
        - name: {{ upper $name }}
          value: {{ quote . }}
        {{- end }}
        {{- end }}
        {{- if and (or $hasProxy .Values.no_proxy) (not (has "NO_PROXY" $extraNames)) }}
        # A proxy outside the cluster cannot reach the Service kubernetes, whose address the kubelet fills in.
        - name: NO_PROXY
          value: {{ list .Values.no_proxy "$(KUBERNETES_SERVICE_HOST)" | compact | join "," | quote }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if .Values.externalBackupsOnly }}
        - name: QUORATE_ROLE
          value: external-backups
        ports:
        {{- else if not $servesWebhook }}
        # A new pod is not ready before a pod of the webhook is, so this Deployment's rollout
        # status covers both.
        - name: QUORATE_ROLE
          value: controllers
        ports:
        {{- else }}
        - name: QUORATE_WEBHOOK_ADDRESS
          value: ":{{ .Values.webhook.port }}"
        ports:
        - name: webhook
          containerPort: {{ .Values.webhook.port }}
        {{- end }}
        - name: probes
          containerPort: 8081
        - name: metrics
          containerPort: 8080
        volumeMounts:
        # Holds unencrypted etcd snapshots while they are verified, and while a live restore
        # may need them.
        - name: scratch
          mountPath: /tmp
        - name: restore-keys
          mountPath: /var/run/quorate/restore-keys
        {{- if $clientCA }}
        - name: webhook-clients
          mountPath: /etc/quorate/webhook-clients
          readOnly: true
        {{- end }}
        {{- with .Values.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
