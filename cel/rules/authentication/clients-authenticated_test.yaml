rule: clients-authenticated
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    These settings are refused: any pod could read and overwrite every key. Use TLS with client certificates, or set spec.etcd.auth. To
    accept that, set spec.etcd.insecure to true, and keep tls if the traffic should be encrypted. (clients-authenticated)
cases:
- name: the shortest manifest
  operation: CREATE
  patch: {spec: {replicas: 3}}
  expect: allow
- name: open on purpose
  operation: CREATE
  patch: {spec: {etcd: {insecure: true}}}
  expect: allow
- name: ignored certificates
  operation: CREATE
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: deny
- name: ignored certificates on purpose
  operation: CREATE
  patch: {spec: {etcd: {clientCertificates: Ignored, tls: {}, insecure: true}}}
  expect: allow
- name: ignored certificates with passwords
  operation: CREATE
  patch: {spec: {etcd: {clientCertificates: Ignored, auth: {rootPasswordSecretRef: {name: root}}}}}
  expect: allow
- name: required certificates
  operation: CREATE
  patch: {spec: {etcd: {clientCertificates: Required}}}
  expect: allow
- name: own certificates
  operation: CREATE
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: own certificates only for peers
  operation: CREATE
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}}}}
  expect: deny
- name: issued certificates only for peers
  operation: CREATE
  patch: {spec: {etcd: {tls: {clients: false}}}}
  expect: deny
- name: adopted volumes
  operation: CREATE
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}}, storage: {adoptClusterID: cdf818194e3a8c32}}}
  expect: allow
- name: a join
  operation: CREATE
  patch:
    spec:
      etcd:
        peerTLS: {secretRef: {name: peers}}
        bootstrapWithExistingCluster:
          clientEndpoints: ['http://a.example.com:2379']
          members: [{name: a, peerURLs: ['http://a.example.com:2380']}]
  expect: allow
- name: a rebuild
  operation: CREATE
  patch:
    spec:
      etcd:
        peerTLS: {secretRef: {name: peers}}
        restoreFrom:
          snapshot: etcd-20300102T150405Z.snapshot.age
          identityRef: {name: key}
          objectStore: {endpoint: 'https://s3.example.com', bucket: backups, credentialsRef: {name: s3}}
  expect: allow
- name: restored by Velero
  operation: CREATE
  patch: {metadata: {labels: {velero.io/restore-name: nightly}}, spec: {etcd: {peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: an Etcd that was once adopted is opened
  old:
    spec: {etcd: {tls: {}}, storage: {adoptClusterID: cdf818194e3a8c32}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: deny
- name: the default is opened
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: deny
- name: the default is opened while the members switch
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Switching}
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: deny
- name: the default is opened before it has a status
  old:
    spec: {replicas: 3}
    status: null
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: deny
- name: passwords are turned off
  old:
    spec: {etcd: {clientCertificates: Ignored, auth: {rootPasswordSecretRef: {name: root}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {auth: {disabled: true}}}}
  expect: deny
- name: client TLS is turned off
  old:
    spec: {etcd: {tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: deny
- name: client TLS is turned off on purpose
  old:
    spec: {etcd: {tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: null, insecure: true}}}
  expect: allow
- name: an empty tls is removed
  old:
    spec: {etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: allow
- name: an open Etcd is changed
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: allow
- name: an open Etcd of an earlier release is changed
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {clientCertificates: Ignored}}}
  expect: allow
- name: insecure is removed
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {insecure: null}}}
  expect: allow
- name: passwords are added to an open Etcd
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}
  expect: allow
- name: the default is opened, whatever status is sent along
  raw: true
  old:
    spec: {replicas: 3, etcd: {peerPort: 2380}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientCertificates: Ignored}}, status: null}
  expect: deny
- name: an open Etcd of an earlier release is changed, whatever status is sent along
  raw: true
  old:
    spec: {replicas: 3, etcd: {peerPort: 2380}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {clientCertificates: Ignored}}, status: null}
  expect: allow
