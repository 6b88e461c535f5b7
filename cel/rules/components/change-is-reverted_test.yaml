rule: change-is-reverted
defaults:
  old: {metadata: {ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}, spec: {replicas: 3}}
  expect: allow
  warnings:
  - >-
    This object is managed by an Etcd, and Quorate reverts changes to the fields that it sets. To make a permanent change, edit spec.pod, spec.etcd or spec.storage of the Etcd. (change-is-reverted)
cases:
- {name: the StatefulSet's spec, patch: {spec: {revisionHistoryLimit: 9}}}
- {name: the StatefulSet without its pods, operation: DELETE, options: {propagationPolicy: Orphan}}
- {name: a label, patch: {metadata: {labels: {team: shop}}}, warnings: []}
- {name: without an owner, old: {metadata: {ownerReferences: null}}, patch: {spec: {revisionHistoryLimit: 9}}, warnings: []}
- {name: of another owner, old: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: App, name: shop, uid: b}]}}, patch: {spec: {revisionHistoryLimit: 9}}, warnings: []}
- name: no warning beside a refusal
  patch: {spec: {replicas: 1}}
  warnings: []
  expect: {verdict: deny, rule: statefulset-spec}
  message: >-
    Changing replicas, ordinals, updateStrategy or persistentVolumeClaimRetentionPolicy of an Etcd's StatefulSet is refused: Kubernetes would stop members or delete their PVCs without a quorum check. Change spec.replicas of the Etcd instead. (statefulset-spec)
