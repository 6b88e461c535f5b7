# The first process of a Talos node. It builds the jail and becomes machined.
# Even in container mode, machined sets kernel.panic, vm.overcommit_memory and other values for the whole
# machine. Only the user namespace keeps it from that, so it must never run as this machine's root.
set -eu
[ $$ = 1 ]
awk '$2 == 0 { exit 1 }' /proc/self/uid_map
if [ $# = 0 ]; then
  read -r _ || :   # until the cable is in
  ip link set lo up
  ip addr add {{.Address}}/24 dev eth0   # and no default route
  ip link set eth0 up
  exec unshare --cgroup setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-sys_boot bash "$0" confined
fi

R=$PWD/root
mount --bind ../../rootfs "$R"
for folder in run system tmp dev; do mount -t tmpfs -o mode=755 tmpfs "$R/$folder"; done
mkdir "$R"/system/state "$R"/dev/{pts,shm}
mount --bind state "$R/system/state"
for folder in var etc/cni etc/kubernetes usr/libexec/kubernetes opt; do
  mkdir -p "ephemeral/$folder"
  mount --bind "ephemeral/$folder" "$R/$folder"
done

# This makes the Node Ready. Only pods in the host's network can run.
mkdir -p "$R/etc/cni/net.d"
echo '{"cniVersion":"1.0.0","name":"none","type":"loopback"}' >"$R/etc/cni/net.d/none.conf"

for device in null zero full random urandom tty; do
  touch "$R/dev/$device"
  mount --bind /dev/$device "$R/dev/$device"
done
mount -t devpts -o newinstance,ptmxmode=666 devpts "$R/dev/pts"
ln -s pts/ptmx "$R/dev/ptmx"

mount -t proc proc "$R/proc"
mount --bind "$R/proc/sys/net" "$R/proc/sys/net"
mount --rbind "$R/proc/sys" "$R/proc/sys"
mount -o remount,bind,ro "$R/proc/sys"
mount -t sysfs -o ro sysfs "$R/sys"
for folder in block class/block dev/block firmware; do mount -t tmpfs -o ro tmpfs "$R/sys/$folder"; done
mount -t cgroup2 cgroup2 "$R/sys/fs/cgroup"

# cover PATH TEXT puts a plain file over a path.
cover() {
  local file
  file=$(mktemp -p "$R/tmp")
  echo "$2" >"$file"
  chmod 644 "$file"
  mount --bind "$file" "$R$1"
}
for key in kernel/panic kernel/pid_max vm/overcommit_memory fs/inotify/max_user_instances fs/aio-max-nr; do cover /proc/sys/$key 0; done
cover /proc/sys/kernel/random/boot_id "$(cat /proc/sys/kernel/random/uuid)"   # The kernel's own never changes.
cover /proc/cmdline ""
cover /etc/hostname {{.Name}}
cover /etc/resolv.conf "nameserver 127.0.0.1"
hostname {{.Name}}

config=$(base64 -w0 config.yaml)   # Only the first boot reads it. Later ones read STATE.
cd "$R"
pivot_root . old
cd /
/bin/busybox umount -l /old
/bin/busybox mount -o remount,bind,ro /
exec /bin/busybox env -i PLATFORM=container USERDATA="$config" /sbin/init
