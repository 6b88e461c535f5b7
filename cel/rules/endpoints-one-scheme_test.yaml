rule: endpoints-one-scheme
defaults:
  operation: CREATE
  new: {spec: {schedule: '@hourly', identityRef: {name: key}, objectStore: {bucket: backups}}}
  message: >-
    Mixing http and https in spec.endpoints is refused: Quorate connects either to all members with TLS, or to none. Use the same scheme in every URL. (endpoints-one-scheme)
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
