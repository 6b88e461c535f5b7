# The rules for the objects that an Etcd or an ExternalEtcd is made of. The chart's value componentProtection sets
# them to Deny, Warn or Off, which is why they have a folder of their own.
group: quorate.dev
crds: [../../../manifests/crd/*.yaml]
controller: system:serviceaccount:quorate-system:quorate-controller
shared: shared.yaml
# The API server evaluates all of this itself, so it holds while the manager is down.
# An ExternalEtcd's objects have no labels of ours. They are matched by name, with the same conditions.
match:
  labels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/managed-by: quorate
    app.kubernetes.io/instance: '*'
  conditions:
  # Kubelets end pods, and Kubernetes' controllers delete namespaces, dependents and pods of lost nodes.
  # The controllers are named, because others can run in kube-system too, such as those of Flux and Argo CD.
  - name: not-kubernetes-itself
    expression: >-
      !request.userInfo.username.matches('^system:(apiserver|(kube|cloud)-controller-manager|kube-scheduler|node:.+|serviceaccount:kube-system:((statefulset|namespace|node|device-taint-eviction|pvc?-protection|expand|service|disruption)-controller|(generic|pod)-garbage-collector|persistent-volume-binder|kube-scheduler|cloud-controller-manager))$')
  # The new object counts too, so that setting the annotation always works.
  - name: protection-is-not-skipped
    expression: >-
      ![object, oldObject].exists(o, o != null && o.metadata.?annotations[?'quorate.dev/skip-protection'].orValue('') == 'true')
  resources:
    v1/persistentvolumes:
      labels:
        quorate.dev/member-of: '*'
      conditions:
      # Provisioners reclaim a released volume, also while the webhook is down.
      - name: is-bound
        expression: oldObject.?status.?phase.orValue('') == 'Bound'
    v1/nodes:
      conditions:
      # Karpenter's finalizer turns a deletion into a drain, and the Node goes with its last finalizer.
      # The taint out-of-service is for a dead node. On a Ready Node it stops pods like any other NoExecute taint.
      - name: stops-pods
        expression: |-
          request.operation == 'DELETE'
          ? !('karpenter.sh/termination' in oldObject.metadata.?finalizers.orValue([]))
          : has(oldObject.metadata.deletionTimestamp) && object.metadata.?finalizers.orValue([]) == []
            || object.spec.?taints.orValue([]).exists(taint,
              taint.effect == 'NoExecute'
              && !(taint in oldObject.spec.?taints.orValue([]))
              && (taint.key != 'node.kubernetes.io/out-of-service'
                || oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')))
