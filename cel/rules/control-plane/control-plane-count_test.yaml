rule: control-plane-count
# covers: B-17
defaults:
  operation: CREATE
  new: {spec: {endpoint: 'https://prod.example.com:6443', controlPlane: {count: 3}}}
cases:
- name: one
  patch: {spec: {controlPlane: {count: 1}}}
  expect: allow
- name: two
  patch: {spec: {controlPlane: {count: 2}}}
  expect: deny
  message: 'A control plane count of 2 is refused: an even number of etcd members tolerates no more failures than one member fewer, and a cluster of 2 needs both for quorum. Choose 1, 3 or 5. (control-plane-count)'
- name: three
  expect: allow
- name: four
  patch: {spec: {controlPlane: {count: 4}}}
  expect: deny
  message: 'A control plane count of 4 is refused: an even number of etcd members tolerates no more failures than one member fewer, and a cluster of 2 needs both for quorum. Choose 1, 3 or 5. (control-plane-count)'
- name: five
  patch: {spec: {controlPlane: {count: 5}}}
  expect: allow
