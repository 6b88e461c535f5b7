apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replica-limit
spec:
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, deployments/scale]}
  matchConditions:
  - name: not-exempt
    expression: "!object.metadata.name.startsWith('system-')"
  variables:
  - name: limit
    expression: int(params.data.limit)
  validations:
  - expression: |
      object.spec.replicas <= variables.limit
    messageExpression: "'At most %d replicas are allowed.'.format([variables.limit])"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replica-limit-in-test
spec:
  policyName: replica-limit
  validationActions: [Deny]
  paramRef: {name: limits, namespace: platform, parameterNotFoundAction: Deny}
  matchResources:
    namespaceSelector:
      matchLabels: {environment: test}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replica-limit-in-staging
spec:
  policyName: replica-limit
  validationActions: [Warn]
  paramRef: {name: limits, namespace: platform, parameterNotFoundAction: Allow}
  matchResources:
    namespaceSelector:
      matchLabels: {environment: staging}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: limits, namespace: platform}
data: {limit: "3"}
