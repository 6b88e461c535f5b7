rule: peer-urls-for-every-member
defaults:
  operation: CREATE
  new: {metadata: {name: main}, spec: {replicas: 2, etcd: {tls: {}, additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-1, urls: ['https://b.example.com:2380']}]}}}
  message: >-
    A member without an additional peer URL is refused: members outside this Kubernetes cluster could not reach it. Add an entry for each of spec.replicas, whose memberName is the name of the pod, such as orders-0 for the Etcd orders. (peer-urls-for-every-member)
cases:
- {name: every member, expect: allow}
- {name: no URLs, patch: {spec: {etcd: {additionalAdvertisePeerURLs: null}}}, expect: allow}
- {name: more replicas, patch: {spec: {replicas: 3}}, expect: deny}
- {name: an entry for a later member, patch: {spec: {replicas: 1}}, expect: allow}
- {name: a gap, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-2, urls: ['https://b.example.com:2380']}]}}}, expect: deny}
- {name: the name of another Etcd, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: other-1, urls: ['https://b.example.com:2380']}]}}}, expect: deny}
- {name: no ordinal, patch: {spec: {etcd: {additionalAdvertisePeerURLs: [{memberName: main-0, urls: ['https://a.example.com:2380']}, {memberName: main-x, urls: ['https://b.example.com:2380']}]}}}, expect: deny}
