# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosclusters-status-for-users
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
      - talosclusters/status
      scope: '*'
  validations:
  - expression: variables.cluster_status_is_ours__keepsMembership && variables.cluster_status_is_ours__keepsIdentity
      && variables.cluster_status_is_ours__keepsRestore && variables.cluster_status_is_ours__keepsOrDropsProblems
    message: 'Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch,
      restoreMarker or problems is refused: only the controller can write these status
      fields. Repair or change the cluster instead, and the controller will update
      the status. (cluster-status-is-ours)'
    messageExpression: |-
      'Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch, restoreMarker or problems of %s as %s is refused: only the controller can write these status fields. Repair or change the cluster instead, and the controller will update the status. (cluster-status-is-ours)'.format([
        request.name, request.userInfo.username])
    reason: Forbidden
  variables:
  - expression: |-
      object.?status.?members == oldObject.?status.?members
      && object.?status.?removedMembers == oldObject.?status.?removedMembers
      && object.?status.?lock == oldObject.?status.?lock
    name: cluster_status_is_ours__keepsMembership
  - expression: |-
      object.?status.?clusterID == oldObject.?status.?clusterID
      && object.?status.?talosClusterID == oldObject.?status.?talosClusterID
    name: cluster_status_is_ours__keepsIdentity
  - expression: |-
      object.?status.?restoreEpoch == oldObject.?status.?restoreEpoch
      && object.?status.?restoreMarker == oldObject.?status.?restoreMarker
    name: cluster_status_is_ours__keepsRestore
  - expression: '!object.?status.?problems.hasValue() || object.?status.?problems
      == oldObject.?status.?problems'
    name: cluster_status_is_ours__keepsOrDropsProblems
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosclusters-status-for-users
spec:
  policyName: quorate-talosclusters-status-for-users
  validationActions:
  - Deny
