# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcdoperations-status-for-users
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
    name: not-the-controller
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups:
      - quorate.dev
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - etcdoperations/status
      scope: '*'
  validations:
  - expression: |-
      object.?status.?phase == oldObject.?status.?phase
      && object.?status.?resolvedTarget == oldObject.?status.?resolvedTarget
    message: 'Writing status.phase or status.resolvedTarget is refused: a finished
      operation could run again, or restore another state. Create a new operation,
      or delete this one if it must not run. (etcd-operation-status-is-ours)'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcdoperations-status-for-users
spec:
  policyName: quorate-etcdoperations-status-for-users
  validationActions:
  - Deny
