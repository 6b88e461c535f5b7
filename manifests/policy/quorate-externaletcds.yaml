# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-externaletcds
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
      - externaletcds
      - externaletcds/status
      scope: '*'
  validations:
  - expression: |-
      variables.spec == null || variables.oldSpec == null || (
      variables.spec.statefulSetRef.name == variables.oldSpec.statefulSetRef.name
      )
    message: 'Changing spec.statefulSetRef is refused: admission would judge one cluster
      by the members of another. Create a separate ExternalEtcd for the other StatefulSet.
      (statefulset-ref-immutable)'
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
  name: quorate-externaletcds
spec:
  policyName: quorate-externaletcds
  validationActions:
  - Deny
