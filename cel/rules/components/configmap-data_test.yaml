rule: configmap-data
defaults:
  old: {data: {guard.yaml: 'replicas: 3'}}
  message: >-
    Changing the data of an Etcd's ConfigMap, or making it immutable, is refused: the ConfigMap determines whether a member starts, joins the cluster or creates a new one. Change spec.etcd of the Etcd instead. (configmap-data)
cases:
- {name: other data, patch: {data: {guard.yaml: 'replicas: 1'}}, expect: deny}
- {name: immutable, patch: {immutable: true}, expect: deny}
- {name: an annotation, patch: {metadata: {annotations: {example.com/ticket: '7'}}}, expect: allow}
