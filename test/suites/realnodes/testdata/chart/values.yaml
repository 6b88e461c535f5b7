replicas: 3
# Seconds between the start of a pod and that of its member. The pod is ready meanwhile.
startDelay: 2
# Changing this starts a rolling update.
revision: first
memberPrefix: etcd
password: ""
tls: {}
hasProbe: false
hasBudget: false
removesMemberOnStop: false
