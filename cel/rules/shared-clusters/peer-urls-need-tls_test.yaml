rule: peer-urls-need-tls
defaults:
  operation: CREATE
  new: {metadata: {name: main}, spec: {replicas: 2, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}
  message: >-
    These additional peer URLs are refused: without peer TLS, anybody who reaches them could read and change all data. Set spec.etcd.tls or
    spec.etcd.peerTLS, and write each URL as https://host:port in lower case. (peer-urls-need-tls)
cases:
- {name: issued certificates, expect: allow}
- name: own certificates
  patch:
    spec: {etcd: {tls: null, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}
  expect: allow
- {name: the default, patch: {spec: {etcd: {tls: null}}}, expect: allow}
- name: own certificates only for clients
  patch: {spec: {etcd: {tls: null, insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: deny
- {name: TLS for clients only, patch: {spec: {etcd: {insecure: true, tls: {peers: false}}}}, expect: deny}
- {name: neither URLs nor TLS, patch: {spec: {etcd: {tls: null, additionalAdvertisePeerURLs: null}}}, expect: allow}
- {name: addresses, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://192.0.2.1:30001']}, {memberName: main-1, urls: ['https://[2001:db8::1]:2380']}]}}}, expect: allow}
- {name: one HTTP URL, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380', 'http://c.example.com:2380']}]}}}, expect: deny}
- {name: a wildcard, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://*.example.com:2380']}]}}}, expect: deny}
