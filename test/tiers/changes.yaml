# The long tests that a change needs. make test-changed runs those of every entry that matches a changed file.
#
#   paths   prefixes of the changed files, from the repository's root. A *_test.go matches none
#   suites  packages to run as make test-suite does, which leaves out the tests that have a slice of their own
#   slices  names of slices, or parts of names, as for make test-all SLICE=...
#
# A package with long tests needs no entry for its own files: they select its suite, and the slices of the tests that they declare.

- paths: [api/, cel/, webhooks/, certs/, internal/admission/]
  suites: [test/suites/parity, test/suites/admission]
  slices: [test-policy, test-parity, test-fuzz, test-newest, TestLayersAgree]

# What reads the objects and disks of earlier releases.
- paths: [api/, reconcilers/etcd/, internal/member/]
  suites: [test/suites/released]

# What all programs share gets the suites of the main flows.
- paths: [go.mod, internal/base/, cmd/quorate/cli/]
  suites: [test/suites/admission, test/suites/etcd, test/suites/snapshots, test/suites/talosrestore]

- paths: [cmd/quorate/doctor/, cmd/quorate/policy/, cmd/quorate/why]
  suites: [test/suites/admission, test/suites/quickstart]

- paths: [internal/testing/parity/]
  slices: [test-parity]

- paths: [cel/rules/components/, internal/admission/components/, internal/reservation/]
  suites: [test/suites/realnodes]
  slices: [TestRandomCommands, TestRandomSimultaneousDisruptions]

- paths: [cel/rules/components/, internal/admission/external/, internal/reservation/, reconcilers/external/, webhooks/external.go,
    guard/members/, guard/startup/]
  slices: [realnodes/TestChart]

# What an upgrade or an installation depends on, including the agent's configuration.
- paths: [cel/rules/components/, internal/admission/components/, internal/reservation/, internal/member/agent/config.go,
          manifests/, release/, docs/operate/install.md]
  slices: [realnodes/TestUpgrade, realnodes/TestHelm, realnodes/TestManual, TestSecuredEtcdIsUpgraded]

- paths: [manifests/, release/, Dockerfile, docs/operate/install.md]
  suites: [test/suites/realnodes, test/suites/quickstart, release]
  slices: [unfamiliar/]

- paths: [guard/, reconcilers/cycle/]
  suites: [test/suites/etcd, test/suites/talosmachine]

- paths: [reconcilers/etcd/, reconcilers/internal/override/, internal/etcd/]
  suites: [test/suites/etcd, test/suites/chaos, test/suites/realnodes]

- paths: [internal/etcd/]
  suites: [test/suites/etcdclient]

- paths: [reconcilers/etcd/internal/act/, reconcilers/etcd/internal/successor/]
  slices: [TestActionsAgainstObstacles]

# The order of an Etcd's steps, and the steps that scale, upgrade, repair or recover.
- paths:
    - reconcilers/cycle/
    - reconcilers/etcd/reconciler.go
    - reconcilers/etcd/internal/act/
    - reconcilers/etcd/internal/replacing/
    - reconcilers/etcd/internal/feature/membership/
    - reconcilers/etcd/internal/feature/recovery/
    - reconcilers/etcd/internal/feature/repair/
    - reconcilers/etcd/internal/feature/upgrade/
  slices: [etcd/TestCrashMatrix, etcd/TestCrashMatrixOf]

- paths: [reconcilers/etcd/internal/feature/repair/]
  slices: [TestChaosOnRealNodes]

- paths: [reconcilers/etcd/internal/feature/maintenance/]
  slices: [TestUpkeep]

- paths: [reconcilers/etcd/internal/feature/membership/, internal/member/agent/links.go]
  slices: [move/]

- paths: [reconcilers/etcd/internal/feature/access/, reconcilers/etcd/internal/feature/rollout/]
  slices: [patroni/]

# Backups of clusters that Quorate does not run, and restores of Kubernetes.
- paths:
    - reconcilers/etcd/internal/feature/reverted/
    - internal/backup/external/
    - internal/backup/standalone/
    - cmd/quorate/backup/run
    - cmd/quorate/backup/save
  slices: [model/, kubeadm/, TestBackUpAControlPlane]

- paths: [internal/member/seed/, internal/member/staged/, internal/snapshot/worker/replay.go]
  suites: [test/suites/agent, test/suites/etcd]
  slices: [TestShortOutages, test-disk-sets]

- paths: [guard/rejoin/, internal/member/agent/, internal/base/disk/, cmd/quorate-guard/, cmd/quorate-guard-reader/]
  suites: [test/suites/agent, test/suites/disks]

- paths: [reconcilers/machine/, reconcilers/cluster/, reconcilers/internal/, internal/drain/]
  suites: [test/suites/talosmachine]

# The order of a machine's steps.
- paths: [reconcilers/cycle/, reconcilers/machine/reconciler.go, reconcilers/cluster/reconciler.go]
  slices: [talosmachine/TestCrashMatrix]

- paths: [reconcilers/restore/, internal/restore/, guard/restoring/]
  suites: [test/suites/talosrestore, test/suites/talosrecovery]
  slices: [talosrestore/TestCrashMatrix, talosrestore/TestCrashMatrixOf, talosrecovery/TestCrashMatrix, realtalos/]

- paths: [internal/talos/]
  suites: [test/suites/talosmachine, test/suites/talosrestore, test/harness/faketalos]
  slices: [realtalos/]

- paths: [cmd/quorate/restore/, cmd/quorate/operation/]
  suites: [test/suites/talosrestore, test/suites/talosrecovery, test/suites/etcd]

- paths: [internal/lease/, internal/controlplane/]
  suites: [test/suites/talosmachine, test/suites/talosrestore]

- paths: [cmd/quorate/backup/]
  suites: [test/suites/snapshots]

- paths: [internal/backup/]
  slices: [test-histories]

- paths: [reconcilers/backup/, internal/backup/, internal/snapshot/, internal/store/]
  suites: [test/suites/snapshots, test/suites/hostile, test/suites/etcd]
  slices: [TestNewSeeds, test-race-backup]

# The recorded changes of a continuous backup.
- paths: [internal/snapshot/changes/, internal/snapshot/recorder/]
  slices: [TestRestoreToATarget, TestRestoreAfterAllVolumesAreDestroyed]

- paths: [internal/store/]
  slices: [test-minio, test-garage, test-seaweedfs, test-ceph, unfamiliar/]

- paths: [cmd/quorate/internal/console/, cmd/quorate/status/, internal/operate/]
  suites: [test/suites/console, test/suites/talosrestore]
  slices: [TestStatusNamesTheCause]

- paths: [cmd/quorate/internal/manager/, internal/kube/, reconcilers/etcd/internal/cached/]
  suites: [test/suites/hostile]
  slices: [TestLargeForeignObjects, TestAuditBesideLargeObjects]

# Each harness needs one suite that uses it.
- paths: [test/harness/cluster/, test/harness/process/, test/harness/product/, test/harness/world/]
  suites: [test/suites/admission]
- paths: [test/harness/fakenode/, test/harness/etcdcluster/, test/harness/s3/]
  suites: [test/suites/etcd]
- paths: [test/harness/realnode/, test/harness/disrupt/]
  suites: [test/suites/realnodes]
- paths: [test/harness/faketalos/, test/harness/talosfleet/]
  suites: [test/suites/talosmachine]
- paths: [test/harness/restoreworld/]
  suites: [test/suites/talosrestore]
- paths: [test/harness/taloscontract/]
  suites: [test/harness/faketalos]
- paths: [test/harness/browser/]
  suites: [test/suites/console]
- paths: [test/harness/history/, test/harness/shop/]
  suites: [test/suites/snapshots]
