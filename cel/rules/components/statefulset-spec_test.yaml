rule: statefulset-spec
defaults:
  old: {spec: {replicas: 3, updateStrategy: {type: OnDelete}, persistentVolumeClaimRetentionPolicy: {whenScaled: Retain}}}
  message: >-
    Changing replicas, ordinals, updateStrategy or persistentVolumeClaimRetentionPolicy of an Etcd's StatefulSet is refused: Kubernetes would stop members or delete their PVCs without a quorum check. Change spec.replicas of the Etcd instead. (statefulset-spec)
cases:
- {name: fewer replicas, patch: {spec: {replicas: 1}}, expect: deny}
- {name: more replicas, patch: {spec: {replicas: 4}}, expect: deny}
- {name: other ordinals, patch: {spec: {ordinals: {start: 1}}}, expect: deny}
- {name: rolling updates, patch: {spec: {updateStrategy: {type: RollingUpdate}}}, expect: deny}
- {name: PVCs are deleted, patch: {spec: {persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}}}, expect: deny}
- {name: the history, patch: {spec: {revisionHistoryLimit: 9}}, expect: allow}
