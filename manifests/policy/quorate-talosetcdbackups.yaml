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
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosetcdbackups
spec:
  policyName: quorate-talosetcdbackups
  validationActions:
  - Deny
