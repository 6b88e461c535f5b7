# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosmachines-status-for-users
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
      - talosmachines/status
      scope: '*'
  validations:
  - expression: |-
      object.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
        == oldObject.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
      && object.?status.?etcdMember == oldObject.?status.?etcdMember
      && object.?status.?etcdAddress == oldObject.?status.?etcdAddress
      && object.?status.?address == oldObject.?status.?address
      && object.?status.?clusterEndpoint == oldObject.?status.?clusterEndpoint
      && object.?status.?nodeName == oldObject.?status.?nodeName
      && object.?status.?observedReconcileRequest == oldObject.?status.?observedReconcileRequest
      && (!object.?status.?problems.hasValue() || object.?status.?problems == oldObject.?status.?problems)
    message: 'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress,
      address, clusterEndpoint, nodeName, observedReconcileRequest or problems is
      refused: only the controller can write these status fields. Change the spec
      or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'
    messageExpression: |-
      'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName, observedReconcileRequest or problems of %s as %s is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'.format([
        request.name, request.userInfo.username])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosmachines-status-for-users
spec:
  policyName: quorate-talosmachines-status-for-users
  validationActions:
  - Deny
