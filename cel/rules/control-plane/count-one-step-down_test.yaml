rule: count-one-step-down
defaults:
  old: {spec: {controlPlane: {count: 5}}}
cases:
- name: five to one
  patch: {spec: {controlPlane: {count: 1}}}
  expect: deny
  message: 'Lowering the control plane count from 5 to 1 in one step is refused: the cluster must have quorum after each step. Lower it from 5 to 3, delete two machines, then lower it to 1. (count-one-step-down)'
- name: five to three
  patch: {spec: {controlPlane: {count: 3}}}
  expect: allow
- name: one to five
  old: {spec: {controlPlane: {count: 1}}}
  patch: {spec: {controlPlane: {count: 5}}}
  expect: allow
- name: three steps of one, of which the size itself is refused too
  patch: {spec: {controlPlane: {count: 2}}}
  expect: {verdict: deny, also: [control-plane-count]}
  message: 'Lowering the control plane count from 5 to 2 in one step is refused: the cluster must have quorum after each step. Lower it from 5 to 3, delete two machines, then lower it to 1. (count-one-step-down)'
