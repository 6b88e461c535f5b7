rule: peer-tls-issuer-immutable
defaults:
  old: {spec: {replicas: 3, etcd: {peerPort: 2380}}, status: {clusterID: cdf818194e3a8c32}}
  message: >-
    This change of spec.etcd.tls is refused: it would change how the members connect to each other. To add TLS to a cluster that has no peer TLS, set tls.peers to false. To stop using Quorate's peer certificate, set peerTLS in the same change. (peer-tls-issuer-immutable)
cases:
- {name: added, patch: {spec: {etcd: {tls: {}}}}, expect: deny}
- {name: added for clients only, patch: {spec: {etcd: {tls: {peers: false}}}}, expect: allow}
- {name: added beside own peer certificates, old: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}}}}, patch: {spec: {etcd: {tls: {}}}}, expect: allow}
- {name: removed, old: {spec: {etcd: {tls: {}}}}, patch: {spec: {etcd: {tls: null}}}, expect: deny}
- {name: removed for clients only, old: {spec: {etcd: {tls: {peers: false}}}}, patch: {spec: {etcd: {tls: null}}}, expect: allow}
- {name: peers turned off, old: {spec: {etcd: {tls: {}}}}, patch: {spec: {etcd: {tls: {peers: false}}}}, expect: deny}
- {name: default spelled out, old: {spec: {etcd: {tls: {}}}}, patch: {spec: {etcd: {tls: {peers: true}}}}, expect: allow}
- {name: own certificates dropped, old: {spec: {etcd: {tls: {}, peerTLS: {secretRef: {name: peers}}}}}, patch: {spec: {etcd: {peerTLS: null}}}, expect: deny}
- {name: before the cluster has formed, old: {status: {clusterID: null, replicas: 3}}, patch: {spec: {etcd: {tls: {}}}}, expect: allow}
- {name: a status sent along changes nothing, raw: true, patch: {spec: {etcd: {peerPort: 2380, tls: {}}}, status: null}, expect: deny}
- {name: to own certificates, old: {spec: {etcd: {tls: {}}}}, patch: {spec: {etcd: {tls: null, peerTLS: {secretRef: {name: peers}}}}}, expect: allow}
- {name: back to issued, raw: true, old: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}}}, status: {trustedManagedCAs: [peer]}}, patch: {spec: {etcd: {tls: {}, peerTLS: null}}, status: null}, expect: allow}
- {name: to issued from another CA, old: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}}}, status: {trusted: 'peer: other-quorate-peer-ca (0a0b0c0d)', trustedManagedCAs: [client]}}, patch: {spec: {etcd: {tls: {}, peerTLS: null}}}, expect: deny}
- {name: removed while its CA is trusted, old: {spec: {etcd: {tls: {}}}, status: {trustedManagedCAs: [peer]}}, patch: {spec: {etcd: {tls: null}}}, expect: deny}
