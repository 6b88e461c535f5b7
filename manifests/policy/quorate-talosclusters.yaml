# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosclusters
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
      - DELETE
      resources:
      - talosclusters
      - talosclusters/status
      scope: '*'
  validations:
  - expression: |-
      request.operation != 'DELETE' || request.?subResource.orValue('') != '' || (
      !oldObject.?status.?restoreEpoch.hasValue()
      || oldObject.metadata.?annotations[?'quorate.dev/allow-delete'] == optional.of('true')
      || request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']
      )
    message: 'Deleting this TalosCluster is refused: its status records the completed
      restores, which keeps a recreated TalosOperation from running again. To delete
      it anyway, annotate it with quorate.dev/allow-delete=true. (cluster-delete-wants-annotation)'
    messageExpression: |-
      'Deleting TalosCluster %s is refused: its status records the completed restores, which keeps a recreated TalosOperation from running again. To delete it anyway, first run: kubectl annotate -n %s taloscluster/%s quorate.dev/allow-delete=true (cluster-delete-wants-annotation)'.format([
        oldObject.metadata.name, request.namespace, oldObject.metadata.name])
    reason: Forbidden
  - expression: |-
      variables.specControlPlane == null || (
      variables.specControlPlane.count in [1, 3, 5]
      ) ? true : variables.specControlPlane == variables.oldSpecControlPlane
    message: 'This control plane count is refused: 2 or 4 etcd members tolerate no
      more failures than 1 or 3, and a cluster of 2 needs both members for quorum.
      Choose 1, 3 or 5. (control-plane-count)'
    messageExpression: '''A control plane count of %d is refused: an even number of
      etcd members tolerates no more failures than one member fewer, and a cluster
      of 2 needs both for quorum. Choose 1, 3 or 5. (control-plane-count)''.format([variables.specControlPlane.count])'
    reason: Invalid
  - expression: |-
      variables.specControlPlane == null || variables.oldSpecControlPlane == null || (
      variables.oldSpecControlPlane.count - variables.specControlPlane.count <= 2
      )
    message: 'Lowering the control plane count by more than one step is refused: the
      cluster must have quorum after each step. Lower it from 5 to 3, delete two machines,
      then lower it to 1. (count-one-step-down)'
    messageExpression: '''Lowering the control plane count from %d to %d in one step
      is refused: the cluster must have quorum after each step. Lower it from 5 to
      3, delete two machines, then lower it to 1. (count-one-step-down)''.format([variables.oldSpecControlPlane.count,
      variables.specControlPlane.count])'
    reason: Forbidden
  variables:
  - expression: object.?spec.?controlPlane.orValue(null)
    name: specControlPlane
  - expression: oldObject.?spec.?controlPlane.orValue(null)
    name: oldSpecControlPlane
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosclusters
spec:
  policyName: quorate-talosclusters
  validationActions:
  - Deny
