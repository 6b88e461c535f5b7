rule: client-service-spec
defaults:
  old:
    metadata: {name: orders, ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}
    spec: {clusterIP: 192.0.2.1, type: ClusterIP, selector: {app: etcd}}
  message: >-
    Changing the selector of an Etcd's client Service, or making it an ExternalName, is refused: clients would no longer reach etcd,
    or would write to another cluster. To direct clients elsewhere, create a separate Service. (client-service-spec)
cases:
- {name: another selector, patch: {spec: {selector: {app: other}}}, expect: deny}
- {name: an ExternalName, patch: {spec: {type: ExternalName}}, expect: deny}
- {name: an annotation, patch: {metadata: {annotations: {example.com/team: storage}}}, expect: allow}
- {name: a user's Service with the same labels, old: {metadata: {ownerReferences: null}}, patch: {spec: {selector: {app: other}}}, expect: allow}
- {name: another Service of the Etcd, old: {metadata: {name: orders-peer}}, patch: {spec: {selector: {app: other}}}, expect: allow}
- name: of another owner
  old: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: App, name: orders, uid: b}]}}
  patch: {spec: {selector: {app: other}}}
  expect: allow
- name: together with the owner's name
  patch: {metadata: {ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: other, uid: a}]}, spec: {selector: {app: other}}}
  expect: deny
