{{- define "quorate.secrets.namespaced" }}
- apiGroups: [""]
  resources: [secrets]
  verbs: [create, patch]
{{- end }}
{{- if and (include "quorate.runs" (list . "etcd")) (include "quorate.isOn" .Values.manageSecrets) }}
---
# RBAC cannot restrict the creation of Secrets by name or by type, so this policy does. The type of a
# Secret is immutable, which keeps the controller from changing any Secret that it has not created.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-secrets
  labels:
    app.kubernetes.io/name: quorate
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [secrets]
  matchConditions:
  - name: controller
    # It names no namespace, so that it still applies after kustomize has changed that.
    expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:quorate-controller$')
  validations:
  - expression: |-
      dyn(object).type == 'quorate.dev/etcd' && object.metadata.name.matches('-(client-tls|quorate-(token-key|client-ca|peer-ca|server|root|peer|user-[-a-z0-9]+))$')
      || object.metadata.name == 'quorate-webhook-ca' && request.userInfo.username.split(':')[2] == request.namespace
        && dyn(object).type != 'kubernetes.io/service-account-token'
    message: Quorate's controller can write only the Secrets of an Etcd's certificates, users and token key, and the webhook's CA.
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-secrets
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-secrets
  validationActions: [Deny]
{{- $purpose := "Writing the Secrets of spec.etcd.tls and spec.etcd.auth. The policy quorate-secrets narrows this." }}
{{- include "quorate.grant" (dict "root" . "purpose" $purpose "name" "quorate-secrets" "account" "quorate-controller" "namespaced" (include "quorate.secrets.namespaced" .) "cluster" "") }}
{{- end }}
