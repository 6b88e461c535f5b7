# In the manner of Bitnami's chart 12.
password: kept
passwordKey: etcd-root-password
probe: etcdctl
hasBudget: true
hasNetworkPolicy: true
replacesOldMember: false
trialSeconds: 3
removesMembersOnUpgrade: true
