{{- if .Values.networkPolicy.enabled }}
# The manager connects to servers that users specify, so it is blocked from cloud metadata
# and link-local addresses.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-manager
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: quorate
  policyTypes: [Ingress, Egress]
  ingress:
  # Any source is allowed, because the API server's address differs between clusters.
  - ports:
    - {port: webhook}
    - {port: probes}
    - {port: metrics}
  egress:
  # DNS, which may be served at a link-local address.
  - ports:
    - {port: 53, protocol: UDP}
    - {port: 53, protocol: TCP}
  - to:
    - namespaceSelector: {}
    - ipBlock:
        cidr: 0.0.0.0/0
        except:
          {{- toYaml .Values.networkPolicy.except.ipv4 | nindent 10 }}
    - ipBlock:
        cidr: ::/0
        except:
          {{- toYaml .Values.networkPolicy.except.ipv6 | nindent 10 }}
{{- end }}
