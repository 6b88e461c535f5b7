# A machine without Kubernetes: the router of a Network, or a site of plain machines.
set -eu
read -r _ || :   # until the power is on
mount -t proc proc /proc
mount --bind resolv.conf /etc/resolv.conf
: >running
while :; do sleep 3600; done   # The shell stays, because remove.sh knows a machine by its command line.
