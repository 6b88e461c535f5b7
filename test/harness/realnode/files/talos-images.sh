# Assembles the root filesystem of the Talos nodes, and a folder for each image that they pull.
# $1: the ID of a node's root on this machine.
set -eu

# put ROOT PROGRAM PATH installs a program with its shared libraries. Some static programs still need the loader.
put() {
  install -D "$(command -v "$2")" "$1$3"
  for library in $(ldd "$1$3" 2>/dev/null | grep -o '/lib[^ ]*') $(ldd /bin/bash | grep -o '/lib[^ ]*/ld-[^ ]*'); do
    install -D "$library" "$1$library"
  done
}

R=$PWD/rootfs
mkdir -p "$R"/{dev,proc,sys,run,tmp,var,system,opt,old,usr/{bin,etc,share/spdx,lib/modules,libexec/kubernetes,local/lib/kubelet/credentialproviders}} \
  "$R"/etc/{cni,kubernetes,containerd,cri/conf.d/hosts,ssl/certs}
for link in bin:usr/bin sbin:usr/bin lib:usr/lib usr/sbin:bin; do ln -s "${link#*:}" "$R/${link%:*}"; done
put "$R" machined /usr/bin/init
for program in containerd containerd-shim-runc-v2 busybox; do put "$R" $program /usr/bin/$program; done
put "$R" runc /usr/bin/runc.real
# In a user namespace, runc cannot lower an OOM score, or set limits in a cgroup without controllers.
# /sys and /proc/sys stay read-only for the kubelet too.
cat >"$R/usr/bin/runc" <<'END'
#!/bin/busybox sh
for word; do
  [ "$last" = --bundle ] && busybox sed -i -E 's/"oomScoreAdj":-[0-9]*/"oomScoreAdj":0/; s/("type":"sysfs"[^]]*)"rw"/\1"ro"/g
    s|"linux":\{|&"readonlyPaths":["/proc/sys"],|; s/"resources":/"unused":/' "$word/config.json"
  last=$word
done
exec runc.real "$@"
END
chmod +x "$R/usr/bin/runc"
# in-container selects Talos' container mode.
touch "$R"/usr/etc/in-container "$R"/etc/{hostname,hosts,resolv.conf,machine-id,extensions.yaml,nfsmount.conf,ssl/certs/ca-certificates.crt} \
  "$R"/etc/cri/conf.d/{cri.toml,01-registries.part,20-customization.part,base-spec.json}
printf 'NAME="Talos"\nID=talos\n' >"$R/etc/os-release"
cat >"$R/etc/containerd/config.toml" <<'END'
version = 3
disabled_plugins = ["io.containerd.cri.v1.images", "io.containerd.cri.v1.runtime", "io.containerd.grpc.v1.cri", "io.containerd.nri.v1.nri", "io.containerd.internal.v1.opt"]
END
printf 'version = 3\nimports = ["/etc/cri/conf.d/cri.toml"]\n' >"$R/etc/cri/containerd.toml"
cat >"$R/etc/cri/conf.d/00-base.part" <<'END'
version = 3
[plugins."io.containerd.cri.v1.images"]
use_local_image_pull = true
[plugins."io.containerd.cri.v1.runtime"]
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.nri.v1.nri"]
disable = true
END
chown -hR "$1:$1" "$R"

I=$PWD/images
for program in etcd kubelet kube-apiserver kube-controller-manager; do put "$I/$program" $program /usr/local/bin/$program; done
put "$I/kubelet" busybox /bin/mount
ln -s mount "$I/kubelet/bin/umount"
mkdir "$I"/kubelet/{run,var}
ln -s ../run "$I/kubelet/var/run"
for program in pause quorate; do install -D "$(command -v $program)" "$I/$program/$program"; done
