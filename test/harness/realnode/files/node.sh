# A node: containerd, kubelet and kube-proxy, in namespaces of their own.
set -eu
read -r _ || :   # until the power is on, and the cable is in
mount --make-rshared /
mount -t proc proc /proc
hostname {{.Name}}
ip link set lo up
{{template "routing.sh" .}}
ip addr add {{.Address}}/{{.PrefixLength}} dev eth0
ip link set eth0 up
ip route add default via {{.Plane}}   # which has no way out
echo 1 >/proc/sys/net/bridge/bridge-nf-call-ip{{if .IPv6}}6{{end}}tables 2>/dev/null || :

# What these programs keep at fixed places is this node's own, and on its disk where it
# outlives a power failure.
for dir in /run /var/lib /var/log; do mount -t tmpfs tmpfs $dir; done
mkdir /run/netns
for dir in /var/lib/kubelet /var/lib/containerd /var/lib/cni /var/log/pods; do
  mkdir -p $dir "$PWD$dir"
  mount --bind "$PWD$dir" $dir
done
{{- if .Kubeadm}}
# kubeadm and the manual write to these directories.
for dir in /etc /usr/local/bin /mnt; do
  mkdir -p /run/overlay$dir/{upper,work}
  mount -t overlay overlay -o lowerdir=$dir,upperdir=/run/overlay$dir/upper,workdir=/run/overlay$dir/work $dir
done
rm -rf /etc/kubernetes /etc/resolv.conf /etc/hosts
touch /etc/resolv.conf /etc/hosts
mkdir -p /etc/kubernetes/manifests
for dir in /var/lib/etcd /mnt/backup; do
  mkdir -p $dir "$PWD$dir/lost+found"
  mount --bind "$PWD$dir" $dir
done
{{- end}}
# The kubelet insists on these three, and would set them for the whole machine.
for name in vm/overcommit_memory kernel/panic kernel/panic_on_oops; do
  file=$PWD/${name//\//.}
  cat /proc/sys/$name >"$file"
  mount --bind "$file" /proc/sys/$name
done

# A real machine loses its cgroups with the power. The kubelet spends six seconds on each one that is
# left of a container, and exits if it has not registered its Node within half a minute.
find /sys/fs/cgroup/{,*/}{{.Cgroup}}/{{.Name}}/kubepods -depth -type d -delete 2>/dev/null || :

# A cgroup in every tree of version 1, whose cpuset is empty until it is filled, or in the
# one of version 2, which has to hand its controllers down.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  group=/sys/fs/cgroup
  for part in {{.Cgroup}} {{.Name}} .; do
    for controller in $(cat $group/cgroup.controllers); do
      echo "+$controller" >$group/cgroup.subtree_control || :
    done
    group=$group/$part; mkdir -p $group
  done
else
  for tree in /sys/fs/cgroup/*/; do
    mkdir -p "${tree}{{.Cgroup}}/{{.Name}}"
    for file in cpuset.cpus cpuset.mems; do
      [ -e "$tree$file" ] || continue
      cat "$tree$file" >"${tree}{{.Cgroup}}/$file"
      cat "$tree$file" >"${tree}{{.Cgroup}}/{{.Name}}/$file"
    done
  done
fi

containerd --config containerd.toml >containerd.log 2>&1 &
until ctr version >/dev/null 2>&1; do sleep 0.2; done
while read -r image; do
  ctr -n k8s.io images import "$image" >>images.log 2>&1
done <images
: >images
{{- if .Kubeadm}}
: >running
while sleep 1; do   # in place of the kubelet's systemd unit
  [ -e /var/lib/kubelet/config.yaml ] || continue
  kubelet --config=/var/lib/kubelet/config.yaml --cgroup-root=/{{.Cgroup}}/{{.Name}} --kubeconfig=/etc/kubernetes/kubelet.conf \
    --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf >>kubelet.log 2>&1 || :
done
{{- end}}
kubelet --config=kubelet.yaml --kubeconfig=kubelet.kubeconfig --hostname-override={{.Name}} \
  --node-ip={{.Address}} >kubelet.log 2>&1 &
echo $! >kubelet.pid
kube-proxy --config=kube-proxy.yaml >kube-proxy.log 2>&1 &
wait -n   # without one of them it is no node
