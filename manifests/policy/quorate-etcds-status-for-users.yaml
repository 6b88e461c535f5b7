# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcds-status-for-users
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
      - etcds/status
      scope: '*'
  validations:
  - expression: |-
      object.?status.?recovery == oldObject.?status.?recovery
      && object.?status.?lineage == oldObject.?status.?lineage
      && object.?status.?disks == oldObject.?status.?disks
      && object.?status.?recoveryCommand == oldObject.?status.?recoveryCommand
      && object.?status.?problems == oldObject.?status.?problems
      && object.?status.?snapshotRequest == oldObject.?status.?snapshotRequest
      && object.?status.?downgrade == oldObject.?status.?downgrade
      && object.?status.?autoCompaction == oldObject.?status.?autoCompaction
      && object.?status.?repair == oldObject.?status.?repair
    message: 'Writing recovery, lineage, disks, recoveryCommand, problems, snapshotRequest,
      downgrade, autoCompaction or repair is refused: only the controller can write
      these status fields. Change the spec, or create or delete an EtcdOperation.
      (recovery-status-is-ours)'
    reason: Forbidden
  - expression: |-
      object.?status.?conditions.orValue([]).filter(c, c.type in ['ScaleOperationInProgress', 'BootstrappedWithExistingCluster', 'Stalled'])
        == oldObject.?status.?conditions.orValue([]).filter(c, c.type in ['ScaleOperationInProgress', 'BootstrappedWithExistingCluster', 'Stalled'])
      && object.?status.?scaleOperation == oldObject.?status.?scaleOperation
      && object.?status.?members == oldObject.?status.?members
      && object.?status.?foreignMembers == oldObject.?status.?foreignMembers
      && object.?status.?removedMembers == oldObject.?status.?removedMembers
      && object.?status.?clusterID == oldObject.?status.?clusterID
      && object.?status.?version == oldObject.?status.?version
      && object.?status.?clusterVersion == oldObject.?status.?clusterVersion
      && object.?status.?bootstrapWithExistingClusterMembers == oldObject.?status.?bootstrapWithExistingClusterMembers
      && object.?status.?hibernatedReplicas == oldObject.?status.?hibernatedReplicas
    message: 'Writing condition ScaleOperationInProgress, BootstrappedWithExistingCluster
      or Stalled, or scaleOperation, members, foreignMembers, removedMembers, clusterID,
      version, clusterVersion, bootstrapWithExistingClusterMembers or hibernatedReplicas
      is refused: only the controller can write these status fields. Change the spec
      instead, and the controller will update the status. (status-is-ours)'
    messageExpression: |-
      'Writing condition ScaleOperationInProgress, BootstrappedWithExistingCluster or Stalled, or scaleOperation, members, foreignMembers, removedMembers, clusterID, version, clusterVersion, bootstrapWithExistingClusterMembers or hibernatedReplicas as %s is refused: only the controller can write these status fields. Change the spec instead, and the controller will update the status. (status-is-ours)'.format([
        request.userInfo.username])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcds-status-for-users
spec:
  policyName: quorate-etcds-status-for-users
  validationActions:
  - Deny
