replicas: 3
# Changing this starts a rolling update.
revision: first
# The pods mount a ConfigMap that etcd does not read.
hasExtraConfig: false
# Without this, the data is in an emptyDir.
isPersistent: true
# The pods also mount one PVC that they share.
hasSnapshotVolume: false
# All pods run on this node. Otherwise, no two share one.
node: ""
# A PodDisruptionBudget and a ServiceAccount.
hasBudget: false
hasNetworkPolicy: false
podManagementPolicy: Parallel
# none, early (succeeds before etcd runs), etcdctl or http.
probe: none
password: ""
passwordKey: password
# ca, serverCrt, serverKey, clientCrt and clientKey. Only with upstreamImage.
tls: {}

# etcd's own image has no shell. It gets fixed flags, so nothing adds a member to the cluster. Without it, start.sh starts the member.
upstreamImage: ""
clusterState: new
quota: 1073741824

# The rest is for start.sh.
memberPrefix: etcd
# Seconds for which a temporary etcd runs at each start.
trialSeconds: 0
# Seconds until the member starts, after that.
startDelay: 2
# A pod without data removes its old member. Otherwise it crashes until a person does that.
replacesOldMember: true
removesMemberOnStop: false
# A Job removes the members that an upgrade no longer lists, before the StatefulSet changes.
removesMembersOnUpgrade: false
