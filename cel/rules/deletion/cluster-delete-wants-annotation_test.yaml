rule: cluster-delete-wants-annotation
defaults:
  operation: DELETE
  old: {metadata: {name: prod, namespace: factory}, spec: {controlPlane: {count: 3}}, status: {restoreEpoch: 1893596645000}}
  message: >-
    Deleting TalosCluster prod is refused: its status records the completed restores, which keeps a recreated TalosOperation from running again. To delete it anyway, first run: kubectl annotate -n factory taloscluster/prod quorate.dev/allow-delete=true (cluster-delete-wants-annotation)
cases:
- {name: restored, expect: deny}
- {name: never restored, old: {status: {restoreEpoch: null}}, expect: allow}
- {name: annotated, old: {metadata: {annotations: {quorate.dev/allow-delete: 'true'}}}, expect: allow}
- {name: annotated with another value, old: {metadata: {annotations: {quorate.dev/allow-delete: 'false'}}}, expect: deny}
- {name: with its namespace, user: {name: 'system:serviceaccount:kube-system:namespace-controller'}, expect: allow}
- {name: by a controller manager without service accounts, user: {name: 'system:kube-controller-manager'}, expect: allow}
