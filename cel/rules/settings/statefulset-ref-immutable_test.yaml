rule: statefulset-ref-immutable
defaults:
  old: {spec: {statefulSetRef: {name: orders}}}
  messageContains: Changing spec.statefulSetRef is refused
cases:
- {name: another StatefulSet, patch: {spec: {statefulSetRef: {name: stock}}}, expect: deny}
- {name: another action, patch: {spec: {action: Warn}}, expect: allow}
