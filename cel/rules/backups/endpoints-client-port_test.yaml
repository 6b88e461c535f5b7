rule: endpoints-client-port
defaults:
  expect: allow
  warnings:
  - >-
    spec.endpoints: etcd usually serves its peers on port 2380, and its metrics on 2381. Use the port for clients, which is usually 2379.
    (endpoints-client-port)
cases:
- name: created
  operation: CREATE
  new: {spec: {endpoints: ['http://192.0.2.10:2380']}}
- name: another field changes
  old: {spec: {endpoints: ['http://192.0.2.10:2380']}}
  patch: {spec: {retention: 5}}
  warnings: []
- name: the port for metrics is added
  old: {spec: {endpoints: ['http://192.0.2.10:2379']}}
  patch: {spec: {endpoints: ['http://192.0.2.10:2379', 'http://192.0.2.11:2381']}}
- name: other ports
  operation: CREATE
  new: {spec: {endpoints: ['http://192.0.2.10:23800', 'http://[2001:db8::2380]:2379']}}
  warnings: []
- name: with an ExternalEtcd
  operation: CREATE
  new: {spec: {externalEtcdRef: {name: milvus}}}
  warnings: []
