# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-externaletcdbackups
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
      - externaletcdbackups
      - externaletcdbackups/status
      scope: '*'
  validations:
  - expression: |-
      variables.specObjectStore == null || (
      !has(variables.specObjectStore.provider) || variables.specObjectStore.provider != 'Azure' || has(variables.specObjectStore.endpoint)
      ) ? true : variables.specObjectStore == variables.oldSpecObjectStore
    message: 'An Azure object store without an endpoint is refused: the endpoint selects
      the storage account. Set spec.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net.
      (backup-azure-endpoint)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.continuous) ||
      duration(variables.spec.continuous.interval).getSeconds() >= 5 && duration(variables.spec.continuous.interval).getSeconds() <= 600 &&
      duration(variables.spec.continuous.window) >= duration(variables.spec.continuous.interval) &&
      duration(variables.spec.continuous.window).getSeconds() <= 20000 * duration(variables.spec.continuous.interval).getSeconds()
      ) ? true : variables.spec == variables.oldSpec
    message: 'This spec.continuous is refused: recording and listing the changes would
      overload the object store, or keep none of them. Set an interval from 5s to
      10m, and a window of 1 to 20,000 intervals. (continuous-limits)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.keep) ||
      variables.spec.retention + variables.spec.keep.?daily.orValue(0) + variables.spec.keep.?weekly.orValue(0) + variables.spec.keep.?monthly.orValue(0) <= 400
      ) ? true : variables.spec == variables.oldSpec
    message: 'Retaining more than 400 snapshots with spec.keep is refused: the status
      could not list the oldest ones for a restore. Lower spec.retention or the numbers
      in spec.keep. (keep-limit)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.lifecycleExpirationDays) ||
      (variables.spec.lifecycleExpirationDays <= 366 || !variables.spec.schedule.matches('^(@hourly|[^ ]+( +[*]){4})$')) &&
      (!variables.spec.schedule.matches('^[*]/[0-9]{1,2}( +[*]){4}$') || variables.spec.lifecycleExpirationDays <= 6 * int(variables.spec.schedule.find('[0-9]+'))) &&
      (!has(variables.spec.continuous) || variables.spec.lifecycleExpirationDays <= 3 * duration(variables.spec.continuous.interval).getSeconds())
      ) ? true : variables.spec == variables.oldSpec
    message: 'This spec.lifecycleExpirationDays is refused: so many objects would
      accumulate that Quorate could not list them all. Hourly snapshots allow 366
      days, more frequent ones allow proportionally fewer, and a continuous backup
      allows three days for each second of its interval. Take snapshots less often,
      raise spec.continuous.interval, or lower the age of the bucket''s rule and this
      field. (lifecycle-too-long)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.lifecycleExpirationDays) ||
      // The daily, weekly and monthly snapshots must not expire.
      (!has(variables.spec.keep) ||
        (!has(variables.spec.keep.daily) || variables.spec.keep.daily <= variables.spec.lifecycleExpirationDays) &&
        (!has(variables.spec.keep.weekly) || 7 * variables.spec.keep.weekly <= variables.spec.lifecycleExpirationDays) &&
        (!has(variables.spec.keep.monthly) || 30 * variables.spec.keep.monthly <= variables.spec.lifecycleExpirationDays)) &&
      // The schedule has at least this many hours between two snapshots.
      [variables.spec.schedule.matches('^(@weekly|[0-9]+ +[0-9]+ +[*] +[*] +[0-9A-Za-z]+$)') ? 168 :
        variables.spec.schedule.matches('^(@daily|[0-9]+ +[0-9]+ )') ? 24 :
        variables.spec.schedule.matches('^(@hourly|[0-9]+ )') ? 1 : 0].map(hours,
        // The retained snapshots must not expire,
        variables.spec.retention * hours <= 24 * variables.spec.lifecycleExpirationDays &&
        // nor the window with the snapshot before its start.
        (!has(variables.spec.continuous) || duration(variables.spec.continuous.window).getSeconds() + 3600 * hours <= 86400 * variables.spec.lifecycleExpirationDays))[0]
      ) ? true : variables.spec == variables.oldSpec
    message: 'This spec.lifecycleExpirationDays is refused: the bucket would delete
      snapshots that spec.retention (48 by default), spec.keep or spec.continuous.window
      needs. The window also needs the scheduled snapshot before its start. Lower
      those fields, or raise the age of the bucket''s rule and this field. (lifecycle-too-short)'
    reason: Invalid
  - expression: |-
      variables.specObjectStore == null || (
      has(variables.specObjectStore.provider) && variables.specObjectStore.provider == 'Azure'
      ? !has(variables.specObjectStore.serverSideEncryption) && !has(variables.specObjectStore.kmsKeyID)
      : !has(variables.specObjectStore.serverSideEncryption) || variables.specObjectStore.serverSideEncryption != 'AES256' || !has(variables.specObjectStore.kmsKeyID)
      ) ? true : variables.specObjectStore == variables.oldSpecObjectStore
    message: 'This server-side encryption is refused: no snapshot could be stored.
      With spec.objectStore.kmsKeyID, set serverSideEncryption to aws:kms. For Azure,
      remove both fields, and configure the storage account. (store-encryption)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !has(variables.spec.endpoints) || variables.spec.endpoints.all(e, e.startsWith('https:')) || variables.spec.endpoints.all(e, e.startsWith('http:'))
      ) ? true : variables.spec == variables.oldSpec
    message: 'These spec.endpoints are refused: every URL needs a scheme, and all
      need the same one. Begin each with https://, as in https://192.0.2.10:2379,
      or each with http://. (endpoints-one-scheme)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      has(variables.spec.endpoints) != has(variables.spec.externalEtcdRef)
      ) ? true : variables.spec == variables.oldSpec
    message: 'This backup is refused: it must say in one way which cluster to back
      up. Set either spec.endpoints or spec.externalEtcdRef. (endpoints-or-external-etcd)'
    reason: Invalid
  variables:
  - expression: object.?spec.?objectStore.orValue(null)
    name: specObjectStore
  - expression: oldObject.?spec.?objectStore.orValue(null)
    name: oldSpecObjectStore
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-externaletcdbackups
spec:
  policyName: quorate-externaletcdbackups
  validationActions:
  - Deny
