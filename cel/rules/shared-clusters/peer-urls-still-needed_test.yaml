rule: peer-urls-still-needed
defaults:
  old:
    metadata: {name: main}
    spec: {replicas: 2, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380', 'https://c.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}
    status:
      additionalPeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]
      conditions:
      - {type: Ready, status: 'True', reason: Test, message: '', lastTransitionTime: '2030-01-02T15:04:05Z'}
      - {type: ClusterShared, status: 'True', reason: Test, message: '', lastTransitionTime: '2030-01-02T15:04:05Z'}
  message: >-
    Removing this field, or a URL in status.additionalPeerURLs, is refused while the cluster also has members of others: they need the URLs to reach this Etcd's members. Finish or cancel the move, and wait until condition ClusterShared is gone. Until then, you can add URLs. (peer-urls-still-needed)
cases:
- {name: all removed, patch: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: deny}
- {name: all removed before the first promotion, old: {status: {additionalPeerURLs: null}}, patch: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: deny}
- {name: a status sent along changes nothing, raw: true, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://c.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}, status: null}, expect: deny}
- {name: one removed, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://c.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}, expect: deny}
- {name: swapped, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://b.example.com:2380']}, {memberName: main-1, urls: ['https://a.example.com:2380']}]}}}, expect: deny}
- {name: one that is not advertised, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}, expect: allow}
- {name: one that another member advertises, old: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380', 'https://b.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}, expect: allow}
- {name: not shared, old: {status: {conditions: [{type: Ready, status: 'True', reason: Test, message: '', lastTransitionTime: '2030-01-02T15:04:05Z'}, {type: ClusterShared, status: 'False', reason: Test, message: '', lastTransitionTime: '2030-01-02T15:04:05Z'}]}}, patch: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: allow}
- {name: deleted, old: {metadata: {deletionTimestamp: '2030-01-02T15:04:05Z'}}, patch: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: allow}
- {name: a deletion sent along changes nothing, raw: true, patch: {metadata: {deletionTimestamp: '2030-01-02T15:04:05Z'}, spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: deny}
- {name: shared without such URLs, old: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, patch: {spec: {replicas: 3}}, expect: allow}
