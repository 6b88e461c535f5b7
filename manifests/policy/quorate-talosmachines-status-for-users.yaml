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
      variables.machine_status_is_ours__keepsConditions && variables.machine_status_is_ours__keepsIdentity && variables.machine_status_is_ours__keepsAddresses && variables.machine_status_is_ours__keepsOrDropsProblems
      && object.?status.?observedReconcileRequest == oldObject.?status.?observedReconcileRequest
    message: 'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress,
      address, clusterEndpoint, nodeName, observedReconcileRequest or problems is
      refused: only the controller can write these status fields. Change the spec
      or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'
    messageExpression: |-
      'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName, observedReconcileRequest or problems of %s as %s is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'.format([
        request.name, request.userInfo.username])
    reason: Forbidden
  variables:
  - expression: |-
      object.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
      == oldObject.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
    name: machine_status_is_ours__keepsConditions
  - expression: |-
      object.?status.?etcdMember == oldObject.?status.?etcdMember
      && object.?status.?nodeName == oldObject.?status.?nodeName
    name: machine_status_is_ours__keepsIdentity
  - expression: |-
      object.?status.?etcdAddress == oldObject.?status.?etcdAddress
      && object.?status.?address == oldObject.?status.?address
      && object.?status.?clusterEndpoint == oldObject.?status.?clusterEndpoint
    name: machine_status_is_ours__keepsAddresses
  - expression: '!object.?status.?problems.hasValue() || object.?status.?problems
      == oldObject.?status.?problems'
    name: machine_status_is_ours__keepsOrDropsProblems
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosmachines-status-for-users
spec:
  policyName: quorate-talosmachines-status-for-users
  validationActions:
  - Deny
