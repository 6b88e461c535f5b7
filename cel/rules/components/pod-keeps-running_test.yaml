rule: pod-keeps-running
defaults:
  old: {spec: {containers: [{name: etcd, image: 'etcd:1'}], initContainers: [{name: guard, image: 'quorate:1'}]}}
  message: >-
    Changing the images or activeDeadlineSeconds of an etcd member's pod is refused: the member would stop without a quorum check. Set spec.etcd.version or spec.etcd.image of the Etcd, or update the StatefulSet of an ExternalEtcd. (pod-keeps-running)
cases:
- {name: etcd's image, patch: {spec: {containers: [{name: etcd, image: 'etcd:2'}]}}, expect: deny}
- {name: the agent's image, patch: {spec: {initContainers: [{name: guard, image: 'quorate:2'}]}}, expect: deny}
- {name: a deadline, patch: {spec: {activeDeadlineSeconds: 1}}, expect: deny}
- {name: a toleration, patch: {spec: {tolerations: [{operator: Exists}]}}, expect: allow}
