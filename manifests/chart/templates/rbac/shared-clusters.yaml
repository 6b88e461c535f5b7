{{- if include "quorate.runs" (list . "etcd") }}
# In a foreground deletion and in the deletion of a namespace, Kubernetes deletes an Etcd's pods,
# Services and Secrets without waiting for its finalizer. If the Etcd shares its cluster, the other
# members would lose their quorum. This policy refuses those requests, which Kubernetes repeats, until
# the controller has removed the Etcd's members and its finalizer.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-shared-clusters
  labels:
    app.kubernetes.io/name: quorate
spec:
  # The policy matches most deletions, so it must not refuse any when the CRD is missing.
  failurePolicy: Ignore
  paramKind: {apiVersion: quorate.dev/v1alpha1, kind: Etcd}
  matchConstraints:
    # Without a selector, the API server would refuse to delete the leftovers of a namespace that is gone.
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: Exists}]
    # Members may depend on a network plugin's policies, and a confined manager on a RoleBinding. "*" would
    # include aggregated API servers, which cannot list Etcds and would delay each deletion.
    resourceRules:
    - apiGroups: ["", apps, policy, discovery.k8s.io, networking.k8s.io, rbac.authorization.k8s.io, cilium.io, crd.projectcalico.org]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: ["*"]
      scope: Namespaced
  matchConditions:
  - name: kubernetes-itself
    expression: request.userInfo.username.matches('^system:(kube-controller-manager|serviceaccount:kube-system:(namespace-controller|generic-garbage-collector))$')
  - name: cluster-is-shared
    expression: |-
      'quorate.dev/etcd' in params.metadata.?finalizers.orValue([])
      && params.?status.?conditions.orValue([]).exists(c, c.type == 'ClusterShared' && c.status == 'True')
  validations:
  - expression: |-
      !has(namespaceObject.metadata.deletionTimestamp)
      && !oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == params.metadata.uid)
    message: Deleting this object is postponed until an Etcd has removed its members from the cluster that it shares.
    messageExpression: "'Deleting this object is postponed until Etcd ' + params.metadata.name + ' has removed its members from the cluster that it shares. See the status of the Etcd.'"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-shared-clusters
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-shared-clusters
  validationActions: [Deny]
  # The policy is evaluated for each Etcd in the object's namespace, and not at all if there is none.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
