# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosoperations-status-for-users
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
      - talosoperations/status
      scope: '*'
  validations:
  - expression: |-
      object.?status.?phase == oldObject.?status.?phase
      && object.?status.?etcdRestore == oldObject.?status.?etcdRestore
      && object.?status.?conditions.orValue([]).filter(c, c.type.startsWith('StaleWipeSent-'))
        == oldObject.?status.?conditions.orValue([]).filter(c, c.type.startsWith('StaleWipeSent-'))
      && (!object.?status.?problems.hasValue() || object.?status.?problems == oldObject.?status.?problems)
    message: 'Writing phase, etcdRestore, problems or a StaleWipeSent condition is
      refused: only the controller can write these status fields. Wait for the operation
      to finish, or delete it if it must not run. (operation-status-is-ours)'
    messageExpression: |-
      'Writing phase, etcdRestore, problems or a StaleWipeSent condition of %s as %s is refused: only the controller can write these status fields. Wait for the operation to finish, or delete it if it must not run. (operation-status-is-ours)'.format([
        request.name, request.userInfo.username])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosoperations-status-for-users
spec:
  policyName: quorate-talosoperations-status-for-users
  validationActions:
  - Deny
