{{- if not .Values.externalBackupsOnly -}}
apiVersion: v1
kind: Service
metadata:
  name: quorate-webhook
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  # Only pods with a port named webhook get traffic. During an upgrade, those include the pods
  # of an older manager.
  selector:
    app.kubernetes.io/name: quorate
  ports:
  - name: webhook
    port: 443
    targetPort: webhook
    protocol: TCP
{{- end }}
