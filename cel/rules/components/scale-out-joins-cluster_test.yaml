rule: scale-out-joins-cluster
x-peers: &peers --initial-cluster=etcd-0=http://etcd-0.peers:2380,etcd-1=http://etcd-1.peers:2380,etcd-2=http://etcd-2.peers:2380
x-pvcs: [&c0 {metadata: {name: disk-etcd-0}}, &c1 {metadata: {name: disk-etcd-1}}, &c2 {metadata: {name: disk-etcd-2}}]
defaults:
  old:
    metadata: {name: etcd}
    spec:
      replicas: 1
      template:
        spec:
          containers:
          - &etcd
            name: etcd
            command: [etcd, --name=$(POD)]
            args: [*peers, --initial-cluster-state=new]
            env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
  patch: {spec: {replicas: 3}}
  live:
    external:
      metadata: {name: milvus}
      spec: {statefulSetRef: {name: etcd}}
      status:
        membersCheckedAt: '2030-01-01T12:00:00Z'
        members: [{id: a0, name: etcd-0, role: voter, healthy: true, pod: etcd-0}]
        statefulSet: {replicas: 1, selector: app=etcd, claimTemplates: [disk]}
    statefulSet: {metadata: {name: etcd}, spec: {replicas: 1}}
    pvcs: [*c0]
  message: >-
    Scaling StatefulSet etcd to 3 is refused: etcd-1 and etcd-2 would start without data and with initial-cluster-state=new, and would not
    join ExternalEtcd milvus. Set that option to existing in the chart, and add one replica at a time. The status then says if its member
    has to be added. To go ahead anyway, first run "kubectl annotate -n default statefulset/etcd quorate.dev/skip-protection=true".
    (scale-out-joins-cluster)
cases:
- {name: from one to three, expect: deny}
- {name: through the scale subresource, subresource: scale, expect: deny}
- {name: with the override, patch: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, expect: allow}
- name: the new pods join
  patch: {spec: {template: {spec: {containers: [{<<: *etcd, args: [*peers, --initial-cluster-state=existing]}]}}}}
  expect: allow
- {name: a start script decides, patch: {spec: {template: {spec: {containers: [{name: etcd, command: [/start.sh]}]}}}}, expect: allow}
- {name: the new pods have their volumes, live: {pvcs: [*c0, *c1, *c2]}, expect: allow}
- {name: one of them has its volume, live: {pvcs: [*c0, *c1]}, expect: deny, messageContains: 'refused: etcd-2 would start'}
- {name: no volume is left, live: {statefulSet: {spec: {replicas: 0}}, pvcs: []}, expect: allow}
- name: from zero, with one volume of an unknown member
  live: {external: {status: {members: null}}, statefulSet: {spec: {replicas: 0}}}
  expect: deny
- {name: an update that adds no pod, patch: {spec: {replicas: 1, minReadySeconds: 5}}, expect: allow}
- name: beside a member that has lost its volume
  live: {statefulSet: {spec: {replicas: 2}}, pods: [{metadata: {name: etcd-1}}]}
  expect: deny
  messageContains: 'refused: etcd-2 would start'
- name: a volume that a split has left
  live: {external: {status: {pods: [{name: etcd-2, answer: None, diverged: true}]}}, pvcs: [*c0, *c1, *c2]}
  expect: deny
  messageContains: the PVCs of etcd-2 hold the data of another cluster than ExternalEtcd milvus. Delete them first. To go
