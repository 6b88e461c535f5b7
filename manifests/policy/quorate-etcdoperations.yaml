# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcdoperations
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups:
      - quorate.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - etcdoperations
      - etcdoperations/status
      scope: '*'
  validations:
  - expression: |-
      variables.spec == null || (
      variables.spec.confirm == variables.spec.etcdRef.name
      ) ? true : variables.spec == variables.oldSpec
    message: 'An unconfirmed operation is refused: it can lose writes, so spec.confirm
      must match spec.etcdRef.name. Set spec.confirm to the name of the Etcd. (etcd-operation-confirmed)'
    reason: Invalid
  - expression: |-
      oldObject == null || (
      object.spec == oldObject.spec
      )
    message: 'Changing an operation is refused: it may already be running. Delete
      it and create a new one. (etcd-operation-immutable)'
    reason: Forbidden
  - expression: |-
      request.operation != 'CREATE' || request.?subResource.orValue('') != '' || (
      has(object.spec.clusterID) || has(object.spec.restoreKeys)
      )
    message: 'An operation without spec.clusterID is refused: it would run again whenever
      a GitOps or backup tool recreates it. If it has already run, delete its manifest,
      because adding the current ID would run it again. For a new operation, set spec.clusterID
      to status.clusterID of the Etcd. (etcd-operation-names-cluster)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      (variables.spec.kind == 'restore') == has(variables.spec.restore)
      ) ? true : variables.spec == variables.oldSpec
    message: 'This operation is refused: spec.restore is required for kind restore
      and not allowed for other kinds. Add or remove spec.restore to match spec.kind.
      (etcd-operation-payload)'
    reason: Invalid
  - expression: |-
      variables.specRestore == null || (
      has(variables.specRestore.target)
        ? !has(variables.specRestore.snapshot) && [has(variables.specRestore.target.time), has(variables.specRestore.target.revision), has(variables.specRestore.target.latest) && variables.specRestore.target.latest].exists_one(set, set)
        : has(variables.specRestore.snapshot)
      ) ? true : variables.specRestore == variables.oldSpecRestore
    message: 'This restore is refused: spec.restore must select exactly one state.
      Set either snapshot, or target with one of time, revision and latest. To start
      from a certain snapshot, set target.baseSnapshot. (etcd-operation-source)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      variables.spec.kind != 'restore-keys' || variables.spec.?without.orValue([]) in [[], ['restore-keys needs a newer Quorate']]
      ) ? true : variables.spec == variables.oldSpec
    message: 'This operation is refused: kind restore-keys writes to the running cluster,
      and cannot exclude a member. Remove spec.without. (restore-keys-marker)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      (variables.spec.kind == 'restore-keys') == has(variables.spec.restoreKeys)
      ) ? true : variables.spec == variables.oldSpec
    message: 'This operation is refused: spec.restoreKeys is required for kind restore-keys
      and not allowed for other kinds. Add or remove spec.restoreKeys to match spec.kind.
      (restore-keys-payload)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.restoreKeys)
      || has(variables.spec.clusterID) && (has(variables.spec.restoreKeys.plannedRevision) || variables.spec.restoreKeys.?dryRun.orValue(false))
      ) ? true : variables.spec == variables.oldSpec
    message: 'An operation without a plan is refused: if a GitOps or backup tool recreated
      it, it would bring back keys that were deleted later. Set spec.clusterID and
      spec.restoreKeys.plannedRevision, or use quorate restore keys. (restore-keys-planned)'
    reason: Invalid
  - expression: |-
      variables.specRestoreKeys == null || (
      has(variables.specRestoreKeys.target)
      ? !has(variables.specRestoreKeys.snapshot)
        && [has(variables.specRestoreKeys.target.time), has(variables.specRestoreKeys.target.revision), variables.specRestoreKeys.target.?latest.orValue(false) == true].exists_one(isSet, isSet)
        && (has(variables.specRestoreKeys.backupRef) || has(variables.specRestoreKeys.target.revision) && !has(variables.specRestoreKeys.target.baseSnapshot))
      : has(variables.specRestoreKeys.snapshot) && has(variables.specRestoreKeys.backupRef)
      ) ? true : variables.specRestoreKeys == variables.oldSpecRestoreKeys
    message: 'This source of keys is refused: it is incomplete or ambiguous. Set backupRef
      with either snapshot or a target that has one of time, revision and latest,
      or set only target.revision to read from the running cluster. (restore-keys-source)'
    reason: Invalid
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
  - expression: object.?spec.?restore.orValue(null)
    name: specRestore
  - expression: oldObject.?spec.?restore.orValue(null)
    name: oldSpecRestore
  - expression: object.?spec.?restoreKeys.orValue(null)
    name: specRestoreKeys
  - expression: oldObject.?spec.?restoreKeys.orValue(null)
    name: oldSpecRestoreKeys
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcdoperations
spec:
  policyName: quorate-etcdoperations
  validationActions:
  - Deny
