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
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
  - expression: object.?spec.?restore.orValue(null)
    name: specRestore
  - expression: oldObject.?spec.?restore.orValue(null)
    name: oldSpecRestore
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcdoperations
spec:
  policyName: quorate-etcdoperations
  validationActions:
  - Deny
