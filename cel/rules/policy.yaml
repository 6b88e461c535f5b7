# The settings of the built-in rules: what the rules are about, and who is exempt.
group: quorate.dev
crds: [../../manifests/crd/*.yaml]
controller: system:serviceaccount:quorate-system:quorate-controller
shared: shared.yaml
# The rules, by what they protect. The folders components and samples are not listed, because they are loaded separately.
folders:
- scaling         # the direction of scaling, and an Etcd's number of members
- overrides       # the RBAC verb override, and the record of who requested an operation
- control-plane   # the quorum of a Talos cluster: its machines and their count
- shared-clusters # an Etcd that shares its cluster with other members
- versions        # upgrades and downgrades of etcd
- storage         # volumes, the quota and compaction
- tls             # certificates and protocols
- authentication  # which clients an Etcd admits
- settings        # names, ports, resources and etcd's options
- backups         # stores, retention and endpoints
- restores        # operations, and restoreFrom
- deletion        # deletion protection and finalizers
- status          # the fields that only the controller writes
