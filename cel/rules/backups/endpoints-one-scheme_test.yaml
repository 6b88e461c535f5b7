rule: endpoints-one-scheme
defaults:
  operation: CREATE
  new: {spec: {schedule: '@hourly', identityRef: {name: key}, objectStore: {bucket: backups}}}
  message: >-
    These spec.endpoints are refused: every URL needs a scheme, and all need the same one. Begin each with https://, as in https://192.0.2.10:2379, or each with http://. (endpoints-one-scheme)
cases:
- name: all with TLS
  new: {spec: {endpoints: ['https://192.0.2.10:2379', 'https://192.0.2.11:2379']}}
  expect: allow
- name: none with TLS
  new: {spec: {endpoints: ['http://192.0.2.10:2379', 'http://192.0.2.11:2379']}}
  expect: allow
- name: the last without TLS
  new: {spec: {endpoints: ['https://192.0.2.10:2379', 'http://192.0.2.11:2379']}}
  expect: deny
- name: the first without TLS
  new: {spec: {endpoints: ['http://192.0.2.10:2379', 'https://192.0.2.11:2379']}}
  expect: deny
- name: with an ExternalEtcd
  new: {spec: {externalEtcdRef: {name: milvus}}}
  expect: allow
