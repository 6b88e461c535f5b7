# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosetcdbackups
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
      - talosetcdbackups
      - talosetcdbackups/status
      scope: '*'
  validations:
  - expression: |-
      variables.spec == null || variables.oldSpec == null || (
      variables.spec.clusterRef.name == variables.oldSpec.clusterRef.name
      )
    message: 'Changing spec.clusterRef of a backup is refused: snapshots of two clusters
      would be stored under the same name. Create a separate TalosEtcdBackup for the
      other cluster. (backup-cluster-immutable)'
    reason: Forbidden
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.continuous) ||
      duration(variables.spec.continuous.interval).getSeconds() >= 5 && duration(variables.spec.continuous.interval).getSeconds() <= 600 &&
      duration(variables.spec.continuous.window) >= duration(variables.spec.continuous.interval) &&
      duration(variables.spec.continuous.window).getSeconds() <= 20000 * duration(variables.spec.continuous.interval).getSeconds()
      ) ? true : variables.spec == variables.oldSpec
    message: 'This spec.continuous is refused: recording and listing the changes would
      overload the object store, or keep none of them. Set an interval from 5s to
      10m, and a window of 1 to 20,000 intervals. (continuous-limits-talos)'
    reason: Invalid
  - expression: |-
      variables.specObjectStore == null || (
      !has(variables.specObjectStore.provider) || variables.specObjectStore.provider != 'Azure' || has(variables.specObjectStore.endpoint)
      ) ? true : variables.specObjectStore == variables.oldSpecObjectStore
    message: 'An Azure object store without an endpoint is refused: the endpoint selects
      the storage account. Set spec.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net.
      (talos-backup-azure-endpoint)'
    reason: Invalid
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
  - expression: object.?spec.?objectStore.orValue(null)
    name: specObjectStore
  - expression: oldObject.?spec.?objectStore.orValue(null)
    name: oldSpecObjectStore
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosetcdbackups
spec:
  policyName: quorate-talosetcdbackups
  validationActions:
  - Deny
