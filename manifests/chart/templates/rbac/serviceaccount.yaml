# The controller's identity. Its exact user name is what the gate leaves out:
# whoever may impersonate it, or make tokens for it, passes as the controller.
# `quorate doctor` lists who can.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate-controller
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
  {{- with .Values.serviceAccountAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
