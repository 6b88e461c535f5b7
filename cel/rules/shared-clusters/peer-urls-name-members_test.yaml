rule: peer-urls-name-members
defaults:
  message: >-
    This memberName is refused: the Etcd has no such member. Use the name of the pod, such as orders-0 for the Etcd orders. (peer-urls-name-members)
cases:
- {name: own members, operation: CREATE, new: {metadata: {name: main}, spec: {replicas: 1, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}]}}}, expect: allow}
- {name: a member of another Etcd, operation: CREATE, new: {metadata: {name: main}, spec: {replicas: 1, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: old-main-1, urls: ['https://m1:2380']}]}}}, expect: deny}
- {name: renamed, old: {metadata: {name: main}, spec: {replicas: 1, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}]}}}, new: {metadata: {name: main}, spec: {replicas: 1, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-old-1, urls: ['https://m1:2380']}]}}}, expect: deny}
- {name: another field changes, old: {metadata: {name: main}, spec: {replicas: 1, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: old-1, urls: ['https://m1:2380']}]}}}, patch: {spec: {deletionProtection: false}}, expect: allow}
