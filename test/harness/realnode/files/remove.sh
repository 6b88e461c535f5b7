# $1: a cluster's folder, $2: its cgroup. Each *.pid file names the first process of a
# machine, whose end is the end of all that runs there. A process number may be
# another's by now: the command line tells.
alive() { tr '\0' ' ' <"/proc/$1/cmdline" 2>/dev/null | grep -qF "$2/"; }
for file in "$1"/*.pid; do
  pid=$(cat "$file" 2>/dev/null) || continue
  alive "$pid" "$1" && kill -9 "$pid"
  tries=0
  while alive "$pid" "$1" && [ $tries -lt 300 ]; do tries=$((tries+1)); sleep 0.1; done
done
# Version 1 has a tree for each controller, version 2 one for all. The kernel may take a
# moment to see that a group is empty.
for group in "/sys/fs/cgroup/$2" /sys/fs/cgroup/*/"$2"; do
  tries=0
  while [ -d "$group" ] && [ $tries -lt 50 ]; do
    tries=$((tries+1))
    find "$group" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.1
  done
done
rm -rf "$1"
