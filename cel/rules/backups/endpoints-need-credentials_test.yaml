rule: endpoints-need-credentials
defaults:
  expect: allow
  warnings:
  - >-
    spec.credentialsRef is not set, so Quorate trusts only public CAs and has no client certificate. Most clusters need a Secret with
    ca.crt, tls.crt and tls.key. (endpoints-need-credentials)
cases:
- name: created
  operation: CREATE
  new: {spec: {endpoints: ['https://192.0.2.10:2379']}}
- name: another field changes
  old: {spec: {endpoints: ['https://192.0.2.10:2379']}}
  patch: {spec: {retention: 5}}
  warnings: []
- name: with a Secret
  operation: CREATE
  new: {spec: {endpoints: ['https://192.0.2.10:2379'], credentialsRef: {name: etcd}}}
  warnings: []
- name: without TLS
  operation: CREATE
  new: {spec: {endpoints: ['http://192.0.2.10:2379']}}
  warnings: []
- name: the Secret is removed
  old: {spec: {endpoints: ['https://192.0.2.10:2379'], credentialsRef: {name: etcd}}}
  patch: {spec: {credentialsRef: null}}
- name: TLS is turned on
  old: {spec: {endpoints: ['http://192.0.2.10:2379']}}
  patch: {spec: {endpoints: ['https://192.0.2.10:2379']}}
- name: with an ExternalEtcd
  operation: CREATE
  new: {spec: {externalEtcdRef: {name: milvus}}}
  warnings: []
