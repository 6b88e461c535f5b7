crd: queues.example.com
version: v1beta1
defaults:
  old: {spec: {size: 1}}
cases:
- {name: a change, patch: {spec: {size: 2}}, expect: deny, message: The spec is immutable.}
- {name: no change, patch: {spec: {size: 1}}, expect: allow}
