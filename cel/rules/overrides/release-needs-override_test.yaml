rule: release-needs-override
defaults:
  old:
    metadata: {name: rewind, annotations: {quorate.dev/held-by-restore: '7', quorate.dev/release: '5'}}
    spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}
    status: {phase: Held}
  message: 'Releasing operation rewind is refused: it would restore cluster prod, and alice@example.com does not have the verb override on talosclusters.quorate.dev prod. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (release-needs-override)'
cases:
- name: by somebody without the verb
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: by somebody who holds it
  allow: [{verb: override, resource: talosclusters, name: prod, namespace: default}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: allow
- name: the verb on another cluster
  allow: [{verb: override, resource: talosclusters, name: test}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: the verb in another namespace
  allow: [{verb: override, resource: talosclusters, name: prod, namespace: kube-system}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: the verb on another resource
  allow: [{verb: override, resource: talosoperations, name: prod}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: the verb in another group
  allow: [{verb: override, resource: talosclusters, name: prod, group: example.com}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: another verb on the cluster
  allow: [{verb: update, resource: talosclusters, name: prod}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: one that is paused, for the first time
  old: {metadata: {annotations: null}, status: {phase: Paused}}
  patch: {metadata: {annotations: {quorate.dev/release: retry}}}
  expect: deny
- name: one that runs, for when it is paused
  old: {metadata: {annotations: {example.com/note: x}}, status: {phase: Running}}
  patch: {metadata: {annotations: {quorate.dev/release: retry}}}
  expect: deny
- name: with an empty value, where no epoch holds it
  old: {metadata: {annotations: null}}
  patch: {metadata: {annotations: {quorate.dev/release: ''}}}
  expect: deny
- name: by the epoch of an earlier release in place of the one that holds it
  patch: {metadata: {annotations: {quorate.dev/held-by-restore: '5'}}}
  expect: deny
- name: a release taken back
  patch: {metadata: {annotations: {quorate.dev/release: null}}}
  expect: allow
- name: another annotation
  patch: {metadata: {annotations: {example.com/note: x}}}
  expect: allow
- name: a label where there are no annotations
  old: {metadata: {annotations: null}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: a dry run gets the same answer
  dryRun: true
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: deny
- name: the controller, which takes back what it has followed
  controller: true
  fires: false
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}}
  expect: allow
- name: another cluster named along
  allow: [{verb: override, resource: talosclusters, name: test}]
  patch: {metadata: {annotations: {quorate.dev/release: '7'}}, spec: {clusterRef: {name: test}, etcdRestore: {confirm: test}}}
  expect: {verdict: deny, also: [operation-immutable]}
