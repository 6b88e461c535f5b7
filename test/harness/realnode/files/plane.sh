# The control plane, and the switch that all nodes are connected to.
set -eu
read -r _ || :   # until the power is on
mount -t proc proc /proc
ip link set lo up
ip link add switch type bridge
{{template "routing.sh" .}}
ip addr add {{.Plane}}/{{.PrefixLength}} dev switch{{if .IPv6}} nodad{{end}}
ip link set switch up
# A machine without power is silent: the switch does not say in its place that it is gone.
nft -f - <<N
table ip{{if .IPv6}}6{{end}} silence {
  chain output { type filter hook output priority 0; icmp{{if .IPv6}}v6{{end}} type destination-unreachable drop; }
}
N
{{- if .Kubeadm}}
: >running
while :; do sleep 3600; done   # The control plane runs on the nodes.
{{- end}}

# If a PVC is recreated while its pod is being scheduled, the scheduler waits out its bind timeout, by default ten minutes.
cat >scheduler.yaml <<EOF
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: scheduler.kubeconfig}
leaderElection: {leaderElect: false}
profiles:
  - pluginConfig: [{name: VolumeBinding, args: {bindTimeoutSeconds: 120}}]
EOF

while :; do
  # etcd has the ports and the certificates that kubeadm gives it.
  etcd --name={{.Name}} --data-dir=etcd --unsafe-no-fsync --initial-cluster={{.Name}}=https://{{.PlaneHost}}:2380 \
    --listen-peer-urls=https://{{.PlaneHost}}:2380 --initial-advertise-peer-urls=https://{{.PlaneHost}}:2380 \
    --listen-client-urls=https://127.0.0.1:2379,https://{{.PlaneHost}}:2379 --advertise-client-urls=https://{{.PlaneHost}}:2379 \
    --listen-metrics-urls=http://127.0.0.1:2381 \
    --client-cert-auth --trusted-ca-file=pki/etcd/ca.crt --cert-file=pki/etcd/server.crt --key-file=pki/etcd/server.key \
    --peer-client-cert-auth --peer-trusted-ca-file=pki/etcd/ca.crt --peer-cert-file=pki/etcd/peer.crt \
    --peer-key-file=pki/etcd/peer.key >>etcd.log 2>&1 &
  # It has no kube-proxy, hence the aggregator's routing: webhooks are reached at their pods.
  kube-apiserver --etcd-servers=https://127.0.0.1:2379 --advertise-address={{.Plane}} \
    --etcd-cafile=pki/etcd/ca.crt --etcd-certfile=pki/apiserver-etcd-client.crt --etcd-keyfile=pki/apiserver-etcd-client.key \
    --tls-cert-file=apiserver.crt --tls-private-key-file=apiserver.key --client-ca-file=ca.crt \
    --kubelet-client-certificate=admin.crt --kubelet-client-key=admin.key --kubelet-certificate-authority=ca.crt \
    --kubelet-preferred-address-types=InternalIP --enable-aggregator-routing \
    --service-account-issuer=https://kubernetes.default.svc --service-account-key-file=accounts.crt \
    --service-account-signing-key-file=accounts.key --service-cluster-ip-range={{.Services}} \
    --authorization-mode=Node,RBAC --allow-privileged \
    --enable-admission-plugins=NodeRestriction{{range .AdmissionPlugins}},{{.}}{{end}} >>kube-apiserver.log 2>&1 &
  until kubectl --kubeconfig=admin.kubeconfig get --raw /readyz >/dev/null 2>&1; do sleep 0.5; done
  kube-controller-manager --kubeconfig=admin.kubeconfig --root-ca-file=ca.crt --leader-elect=false \
    --service-account-private-key-file=accounts.key --use-service-account-credentials >>kube-controller-manager.log 2>&1 &
  kube-scheduler --config=scheduler.yaml >>kube-scheduler.log 2>&1 &
  jobs -p >running
  wait -n || :
  [ -e stopped ]   # Without one of them there is no control plane, unless StopControlPlane has ended them.
  wait
  while [ -e stopped ]; do sleep 0.2; done
done
