# The controller's identity, which is exempt from the admission webhook. Anyone who can
# impersonate this ServiceAccount or create tokens for it is exempt too. `quorate doctor`
# lists who can.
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
