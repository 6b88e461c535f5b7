# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-externaletcds-status-for-users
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
      - externaletcds/status
      scope: '*'
  validations:
  - expression: object.?status == oldObject.?status
    message: 'Writing the status is refused: admission, repairs and restores rely
      on it, so only the controller can write it. Change the spec instead, and the
      controller will update the status. (status-is-ours)'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-externaletcds-status-for-users
spec:
  policyName: quorate-externaletcds-status-for-users
  validationActions:
  - Deny
