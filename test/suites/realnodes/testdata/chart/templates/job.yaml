{{- if .Values.removesMembersOnUpgrade }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-prune
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      containers:
      - name: prune
        image: example.com/etcd-with-shell:1
        command: [/bin/sh, /scripts/prune.sh]
        env:
        {{- include "scriptEnvironment" . | nindent 8 }}
        volumeMounts: [{name: scripts, mountPath: /scripts}]
      volumes: [{name: scripts, configMap: {name: {{ .Release.Name }}-scripts}}]
{{- end }}
