rule: peer-urls-after-tls
defaults:
  old: {metadata: {name: main}, spec: {replicas: 1}}
  message: >-
    Additional peer URLs are refused: the members do not use TLS between each other, so anybody who reaches those URLs could read and change
    all data. Set spec.etcd.tls or spec.etcd.peerTLS first, and wait until status.peerTLS is Enabled. (peer-urls-after-tls)
cases:
- name: the default
  operation: CREATE
  patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}}
  expect: allow
- name: created open
  operation: CREATE
  patch: {spec: {etcd: {insecure: true, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}}
  expect: deny
- name: created with issued certificates
  operation: CREATE
  patch:
    spec: {etcd: {insecure: true, tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}
  expect: allow
- name: created with own certificates
  operation: CREATE
  patch:
    spec:
      etcd:
        insecure: true
        peerTLS: {secretRef: {name: peers}}
        additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]
  expect: allow
- name: a closed Etcd
  old:
    spec: {replicas: 1}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}}
  expect: allow
- name: together with TLS
  old:
    spec: {replicas: 1}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}}
  expect: deny
- name: together with TLS before the cluster has formed
  old:
    spec: {replicas: 1}
    status: {peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}}
  expect: allow
- name: an Etcd of an earlier release
  old:
    spec: {etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}}
  expect: allow
- name: stored URLs
  old:
    spec: {etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientPort: 2000}}}
  expect: allow
- name: no URLs
  old:
    spec: {replicas: 1}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientPort: 2000}}}
  expect: allow
- name: another rule judges clientTLS
  operation: CREATE
  patch:
    spec:
      etcd:
        insecure: true
        clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}
        additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]
  expect: {verdict: deny, rule: peer-urls-need-tls}
  message: >-
    These additional peer URLs are refused: without peer TLS, anybody who reaches them could read and change all data. Set spec.etcd.tls
    or spec.etcd.peerTLS, and write each URL as https://host:port in lower case. (peer-urls-need-tls)
- name: together with TLS, whatever status is sent along
  raw: true
  old:
    spec: {replicas: 1, etcd: {peerPort: 2380}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}, status: null}
  expect: deny
- name: a closed Etcd, whatever status is sent along
  raw: true
  old:
    spec: {replicas: 1, etcd: {peerPort: 2380}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}]}}, status: null}
  expect: allow
