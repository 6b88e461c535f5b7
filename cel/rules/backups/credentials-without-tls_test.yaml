rule: credentials-without-tls
defaults:
  expect: allow
  warnings:
  - >-
    spec.endpoints begin with http://, so the certificates of spec.credentialsRef cannot be used, and a password is sent unencrypted. If
    etcd has TLS, use https://. (credentials-without-tls)
cases:
- name: created
  operation: CREATE
  new: {spec: {endpoints: ['http://192.0.2.10:2379'], credentialsRef: {name: etcd}}}
- name: another field changes
  old: {spec: {endpoints: ['http://192.0.2.10:2379'], credentialsRef: {name: etcd}}}
  patch: {spec: {retention: 5}}
  warnings: []
- name: with TLS
  operation: CREATE
  new: {spec: {endpoints: ['https://192.0.2.10:2379'], credentialsRef: {name: etcd}}}
  warnings: []
- name: without a Secret
  operation: CREATE
  new: {spec: {endpoints: ['http://192.0.2.10:2379']}}
  warnings: []
- name: a Secret is added
  old: {spec: {endpoints: ['http://192.0.2.10:2379']}}
  patch: {spec: {credentialsRef: {name: etcd}}}
- name: TLS is turned off
  old: {spec: {endpoints: ['https://192.0.2.10:2379'], credentialsRef: {name: etcd}}}
  patch: {spec: {endpoints: ['http://192.0.2.10:2379']}}
- name: with an ExternalEtcd
  operation: CREATE
  new: {spec: {externalEtcdRef: {name: milvus}, credentialsRef: {name: etcd}}}
  warnings: []
