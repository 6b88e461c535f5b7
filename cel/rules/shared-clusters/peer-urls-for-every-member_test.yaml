rule: peer-urls-for-every-member
defaults:
  operation: CREATE
  new: {metadata: {name: main}, spec: {replicas: 2, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}
  message: >-
    A member without an additional peer URL is refused: members outside this Kubernetes cluster could not reach it. Add one entry for each of spec.replicas, whose memberName is the name of the pod, such as orders-0 for the Etcd orders. (peer-urls-for-every-member)
cases:
- {name: every member, expect: allow}
- {name: no URLs, patch: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: allow}
- {name: more replicas, patch: {spec: {replicas: 3}}, expect: deny}
- {name: an entry for a later member, patch: {spec: {replicas: 1}}, expect: allow}
- {name: a gap, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-2, urls: ['https://b.example.com:2380']}]}}}, expect: deny}
- {name: a member twice, patch: {spec: {replicas: 2, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-1, urls: ['https://m1:2380']}]}}}, expect: deny}
- {name: the first is missing, patch: {spec: {replicas: 2, etcd: {additionalAdvertisePeerURLs: [{memberName: main-1, urls: ['https://m1:2380']}]}}}, expect: deny}
- {name: 3 of 4 members, patch: {spec: {replicas: 4, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-2, urls: ['https://m2:2380']}]}}}, expect: deny}
- {name: 4 of 5 members, patch: {spec: {replicas: 5, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-2, urls: ['https://m2:2380']}, {memberName: main-3, urls: ['https://m3:2380']}]}}}, expect: deny}
- {name: 5 of 6 members, patch: {spec: {replicas: 6, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-2, urls: ['https://m2:2380']}, {memberName: main-3, urls: ['https://m3:2380']}, {memberName: main-4, urls: ['https://m4:2380']}]}}}, expect: deny}
- {name: 6 of 7 members, patch: {spec: {replicas: 7, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-2, urls: ['https://m2:2380']}, {memberName: main-3, urls: ['https://m3:2380']}, {memberName: main-4, urls: ['https://m4:2380']}, {memberName: main-5, urls: ['https://m5:2380']}]}}}, expect: deny}
- {name: 7 of 8 members, patch: {spec: {replicas: 8, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-2, urls: ['https://m2:2380']}, {memberName: main-3, urls: ['https://m3:2380']}, {memberName: main-4, urls: ['https://m4:2380']}, {memberName: main-5, urls: ['https://m5:2380']}, {memberName: main-6, urls: ['https://m6:2380']}]}}}, expect: deny}
- {name: 8 of 9 members, patch: {spec: {replicas: 9, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}, {memberName: main-1, urls: ['https://m1:2380']}, {memberName: main-2, urls: ['https://m2:2380']}, {memberName: main-3, urls: ['https://m3:2380']}, {memberName: main-4, urls: ['https://m4:2380']}, {memberName: main-5, urls: ['https://m5:2380']}, {memberName: main-6, urls: ['https://m6:2380']}, {memberName: main-7, urls: ['https://m7:2380']}]}}}, expect: deny}
- {name: one member, patch: {spec: {replicas: 1, etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://m0:2380']}]}}}, expect: allow}
