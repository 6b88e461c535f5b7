# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcdbackups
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
      - UPDATE
      resources:
      - etcdbackups
      - etcdbackups/status
      scope: '*'
  validations:
  - expression: |-
      variables.spec == null || variables.oldSpec == null || (
      variables.spec.etcdRef.name == variables.oldSpec.etcdRef.name
      )
    message: 'Changing spec.etcdRef of a backup is refused: snapshots of two Etcds
      would be stored under the same name. Create a separate EtcdBackup for the other
      Etcd. (backup-etcd-immutable)'
    reason: Forbidden
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcdbackups
spec:
  policyName: quorate-etcdbackups
  validationActions:
  - Deny
