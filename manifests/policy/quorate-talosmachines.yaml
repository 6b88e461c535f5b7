# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosmachines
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
      - talosmachines
      - talosmachines/status
      scope: '*'
  validations:
  - expression: |-
      variables.spec == null || variables.oldSpec == null || (
      variables.spec.clusterRef.name == variables.oldSpec.clusterRef.name
      )
    message: 'Moving a machine to another cluster is refused: its etcd member and
      its credentials belong to the current cluster. Delete this TalosMachine and
      create one in the other cluster. (machine-cluster-immutable)'
    reason: Forbidden
  - expression: |-
      variables.spec == null || variables.oldSpec == null || (
      variables.spec.role == variables.oldSpec.role
      )
    message: 'Changing a machine''s role is refused: a control plane node runs an
      etcd member and a worker does not. Delete this TalosMachine and create one with
      the new role. (machine-role-immutable)'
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
  name: quorate-talosmachines
spec:
  policyName: quorate-talosmachines
  validationActions:
  - Deny
