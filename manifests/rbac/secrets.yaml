# Written from manifests/chart/templates/rbac/secrets.yaml by manifests/render.sh: change it there.
---
# Writing the Secrets of spec.etcd.tls and spec.etcd.auth. The policy quorate-secrets narrows this.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-secrets
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [""]
  resources: [secrets]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate-secrets
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate-secrets
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: quorate-system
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
