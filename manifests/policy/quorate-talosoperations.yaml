# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosoperations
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
      - talosoperations
      - talosoperations/status
      scope: '*'
  validations:
  - expression: |-
      oldObject == null || (
      object.spec == oldObject.spec
      )
    message: 'Changing an operation is refused: it may already be running. Delete
      it and create a new one. (operation-immutable)'
    reason: Forbidden
  - expression: |-
      variables.spec == null || (
      variables.spec.kind in ['etcd-restore']
      ) ? true : variables.spec == variables.oldSpec
    message: 'An operation of this kind is refused: this version of Quorate supports
      only etcd-restore. Set spec.kind to etcd-restore, or upgrade Quorate. (operation-kind-known)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      (variables.spec.kind == 'etcd-restore') == has(variables.spec.etcdRestore)
      ) ? true : variables.spec == variables.oldSpec
    message: 'This operation is refused: spec.etcdRestore is required for kind etcd-restore
      and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind.
      (operation-payload-matches-kind)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.etcdRestore) || variables.spec.etcdRestore.confirm == variables.spec.clusterRef.name
      ) ? true : variables.spec == variables.oldSpec
    message: 'An unconfirmed restore is refused: all writes after the snapshot would
      be lost, so confirm must match spec.clusterRef.name. Set confirm to the name
      of the cluster. (restore-confirm-names-cluster)'
    messageExpression: |-
      'Restoring with confirm %s is refused: the cluster to be restored is %s, and all writes after the snapshot would be lost. Set confirm to %s if that is the right cluster. (restore-confirm-names-cluster)'.format([
        variables.spec.etcdRestore.confirm, variables.spec.clusterRef.name, variables.spec.clusterRef.name])
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !variables.spec.?etcdRestore.?snapshot.hasValue() || variables.spec.etcdRestore.snapshot.matches('^etcd-[0-9]{8}T[0-9]{6}Z[.]snapshot[.]age$')
      ) ? true : variables.spec == variables.oldSpec
    message: 'This snapshot name is refused: snapshots are named etcd-<time>.snapshot.age,
      for example etcd-20260131T020000Z.snapshot.age. Use a name from status.snapshots
      of the TalosEtcdBackup. (restore-snapshot-name)'
    reason: Invalid
  - expression: |-
      variables.specEtcdRestore == null || (
      has(variables.specEtcdRestore.target)
        ? !has(variables.specEtcdRestore.snapshot) && [has(variables.specEtcdRestore.target.time), has(variables.specEtcdRestore.target.revision), has(variables.specEtcdRestore.target.latest) && variables.specEtcdRestore.target.latest].exists_one(set, set)
        : has(variables.specEtcdRestore.snapshot)
      ) ? true : variables.specEtcdRestore == variables.oldSpecEtcdRestore
    message: 'This restore is refused: spec.etcdRestore must select exactly one state.
      Set either snapshot, or target with one of time, revision and latest. To start
      from a certain snapshot, set target.baseSnapshot. (restore-source)'
    reason: Invalid
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
  - expression: object.?spec.?etcdRestore.orValue(null)
    name: specEtcdRestore
  - expression: oldObject.?spec.?etcdRestore.orValue(null)
    name: oldSpecEtcdRestore
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosoperations
spec:
  policyName: quorate-talosoperations
  validationActions:
  - Deny
