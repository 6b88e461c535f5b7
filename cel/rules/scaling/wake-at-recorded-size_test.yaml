rule: wake-at-recorded-size
# covers: A-10
defaults:
  old: {spec: {replicas: 0}, status: {hibernatedReplicas: 3}}
cases:
- name: waking at another size
  patch: {spec: {replicas: 5}}
  expect: deny
  message: 'Resuming with 5 replicas is refused: the cluster was hibernated with 3 members. Set spec.replicas to 3, wait until condition Ready is True, then scale. (wake-at-recorded-size)'
- name: kubectl scale to another size
  subresource: scale
  patch: {spec: {replicas: 1}}
  expect: deny
  message: 'Resuming with 1 replicas is refused: the cluster was hibernated with 3 members. Set spec.replicas to 3, wait until condition Ready is True, then scale. (wake-at-recorded-size)'
- name: a size sent along in status helps nobody
  raw: true
  patch: {spec: {replicas: 5}, status: {hibernatedReplicas: 5}}
  expect: deny
  message: 'Resuming with 5 replicas is refused: the cluster was hibernated with 3 members. Set spec.replicas to 3, wait until condition Ready is True, then scale. (wake-at-recorded-size)'
- name: a status sent along helps nobody
  raw: true
  patch: {spec: {replicas: 5}, status: null}
  expect: deny
  message: 'Resuming with 5 replicas is refused: the cluster was hibernated with 3 members. Set spec.replicas to 3, wait until condition Ready is True, then scale. (wake-at-recorded-size)'
- name: an emptied status sent along helps nobody
  raw: true
  patch: {spec: {replicas: 5}, status: {hibernatedReplicas: null, replicas: 0}}
  expect: deny
  message: 'Resuming with 5 replicas is refused: the cluster was hibernated with 3 members. Set spec.replicas to 3, wait until condition Ready is True, then scale. (wake-at-recorded-size)'
- name: waking at the recorded size
  patch: {spec: {replicas: 3}}
  expect: allow
- name: staying asleep
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: scaling while awake
  old: {spec: {replicas: 1}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: first start of an Etcd that was created with none
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  patch: {spec: {replicas: 3}}
  expect: allow
- name: no size recorded
  old: {status: {hibernatedReplicas: null, replicas: 0}}
  patch: {spec: {replicas: 3}}
  expect: allow
