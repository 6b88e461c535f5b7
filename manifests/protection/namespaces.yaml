# Deleting a namespace deletes its Etcds' PVCs, and the Secrets with the keys of their backups.
# This policy refuses that in the cases in which the rule deletion-protection refuses to delete
# an Etcd. It works without the manager, and an uninstall removes it together with that rule.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcd-namespaces
  labels:
    app.kubernetes.io/name: quorate
spec:
  # With Fail, no namespace at all could be deleted while the CRD is missing or not established.
  failurePolicy: Ignore
  paramKind: {apiVersion: quorate.dev/v1alpha1, kind: Etcd}
  matchConstraints:
    resourceRules:
    - apiGroups: ['']
      apiVersions: ['*']
      operations: [DELETE]
      resources: [namespaces]
      scope: Cluster
  # Kubernetes finishes the deletion of a namespace with another DELETE.
  matchConditions:
  - name: not-terminating
    expression: '!has(oldObject.metadata.deletionTimestamp)'
  validations:
  - expression: |-
      !params.spec.?deletionProtection.orValue(params.?status.?clusterID.hasValue())
      || has(params.metadata.deletionTimestamp)
    message: >-
      Deleting this namespace is refused: it has a protected Etcd, whose data would be deleted too. To allow the deletion, set
      spec.deletionProtection to false in each of its Etcds. (deletion-protection)
    messageExpression: |-
      'Deleting namespace %s is refused: Etcd %s is protected, and its data and Secrets would be deleted too. To allow that, first run: kubectl patch -n %s etcds.quorate.dev/%s --type=merge -p \'{"spec":{"deletionProtection":false}}\' (deletion-protection)'.format([
        oldObject.metadata.name, params.metadata.name, oldObject.metadata.name, params.metadata.name])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcd-namespaces
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-etcd-namespaces
  validationActions: [Deny]
  # The policy is evaluated for each Etcd in the namespace, and not at all if there is none.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
