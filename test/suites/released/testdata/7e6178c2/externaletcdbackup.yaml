apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcdBackup
metadata:
  creationTimestamp: "2027-01-01T23:00:11Z"
  generation: 1
  name: nightly
  namespace: shop
  resourceVersion: "413"
  uid: 067b9660-d797-4a4c-addb-dc6e397e01f6
spec:
  continuous:
    interval: 5s
    window: 1h0m0s
  credentialsRef:
    name: login
  endpoints:
  - http://127.114.199.1:2379
  identityRef:
    name: store
  objectStore:
    bucket: backups
    credentialsRef:
      name: store
    endpoint: http://127.0.0.1:41889
    region: us-east-1
  retention: 48
  schedule: 0 0 1 7 *
status:
  conditions:
  - lastTransitionTime: "2027-01-01T23:01:01Z"
    message: Every change is recorded, and uploaded every 5s.
    observedGeneration: 1
    reason: Recording
    status: "True"
    type: Recording
  - lastTransitionTime: "2027-01-01T23:00:13Z"
    message: 'Snapshots: 3. The latest, etcd-20270101T230100Z.snapshot.age, has 3
      keys at revision 4 and members founder-0; it is verified. The next snapshot
      is due at 2027-07-01T00:00:00Z. The store also has the data of the cluster before
      it was replaced, up to revision 8 (2027-01-01T23:00:53Z). To see how to restore
      it, run quorate backup save externaletcdbackup/nightly -n shop --snapshot etcd-20270101T230037Z.snapshot.age
      --revision 8 --output-file etcd.db.'
    observedGeneration: 1
    reason: SnapshotProved
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-01T23:01:01Z"
    message: At 2027-01-01T23:01:00Z, Quorate found that the cluster was restored,
      emptied or replaced. It backs up the new data, and keeps all earlier snapshots.
      To list them, run quorate backup list externaletcdbackup/nightly -n shop.
    observedGeneration: 1
    reason: ClusterReplaced
    status: "True"
    type: ClusterReplaced
  continuous:
    ranges:
    - from: "2027-01-01T23:01:01Z"
      fromRevision: 4
      to: "2027-01-01T23:01:19Z"
      toRevision: 5
    recordedUntil: "2027-01-01T23:01:19Z"
    verified: "2027-01-01T23:00:39Z"
  earlierEtcds:
  - restoreCommand: quorate backup save externaletcdbackup/nightly -n shop --snapshot
      etcd-20270101T230037Z.snapshot.age --revision 8 --output-file etcd.db
    revision: 8
    snapshot: etcd-20270101T230037Z.snapshot.age
    time: "2027-01-01T23:00:53Z"
  memberURLs:
  - http://127.114.199.1:2379
  observedEndpoints:
  - http://127.114.199.1:2379
  observedGeneration: 1
  signedSince: "2027-01-01T23:00:12Z"
  snapshots:
  - additional: true
    name: etcd-20270101T230100Z.snapshot.age
    oldestRevision: 1
    revision: 4
    signed: true
    size: 20712
    time: "2027-01-01T23:01:00Z"
    verified: "2027-01-01T23:01:00Z"
  - additional: true
    authenticationEnabled: true
    name: etcd-20270101T230037Z.snapshot.age
    ofEarlierEtcd: true
    oldestRevision: 1
    revision: 7
    signed: true
    size: 20712
    time: "2027-01-01T23:00:37Z"
    verified: "2027-01-01T23:00:38Z"
  - additional: true
    name: etcd-20270101T230011Z.snapshot.age
    ofEarlierEtcd: true
    oldestRevision: 1
    revision: 5
    signed: true
    size: 20712
    time: "2027-01-01T23:00:11Z"
    verified: "2027-01-01T23:00:12Z"
