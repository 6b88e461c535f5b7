rule: tls-secret-kept
defaults:
  old:
    metadata:
      name: orders-quorate-peer-ca
      ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]
    data: {tls.key: b2xk}
  message: >-
    Deleting this Secret, changing its data or making it immutable is refused: the members of its Etcd could stop trusting each other
    and their clients. To replace the certificates, annotate the Secret of their CA with quorate.dev/rotate=now. (tls-secret-kept)
cases:
- {name: the peer CA deleted, operation: DELETE, expect: deny}
- {name: the client CA deleted, operation: DELETE, old: {metadata: {name: orders-quorate-client-ca}}, expect: deny}
- {name: the server certificate deleted, operation: DELETE, old: {metadata: {name: orders-quorate-server}}, expect: deny}
- {name: the peer certificate deleted, operation: DELETE, old: {metadata: {name: orders-quorate-peer}}, expect: deny}
- {name: the certificate of root deleted, operation: DELETE, old: {metadata: {name: orders-quorate-root}}, expect: deny}
- {name: another key, patch: {data: {tls.key: bmV3}}, expect: deny}
- {name: made immutable, patch: {immutable: true}, expect: deny}
- {name: a rotation requested, patch: {metadata: {annotations: {quorate.dev/rotate: now}}}, expect: allow}
- {name: the token key deleted, operation: DELETE, old: {metadata: {name: orders-quorate-token-key}}, expect: allow}
- {name: the Secret of a user called peer deleted, operation: DELETE, old: {metadata: {name: orders-quorate-user-peer}}, expect: allow}
- {name: a copy deleted, operation: DELETE, old: {metadata: {ownerReferences: null}}, expect: allow}
- name: delivered by another tool
  old: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: SealedSecret, name: orders, uid: b}]}}
  patch: {data: {tls.key: bmV3}}
  expect: allow
- {name: an empty one deleted, operation: DELETE, old: {data: null}, expect: deny}
