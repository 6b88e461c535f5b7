rule: endpoints-or-external-etcd
defaults:
  new: {spec: {schedule: '@hourly', identityRef: {name: key}, objectStore: {bucket: backups}}}
  messageContains: Set either spec.endpoints or spec.externalEtcdRef.
cases:
- {name: neither, expect: deny}
- {name: endpoints, new: {spec: {endpoints: &endpoints ['http://192.0.2.10:2379']}}, expect: allow}
- {name: a reference, new: {spec: {externalEtcdRef: {name: milvus}}}, expect: allow}
- {name: both, new: {spec: {endpoints: *endpoints, externalEtcdRef: {name: milvus}}}, expect: deny}
