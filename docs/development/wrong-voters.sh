#!/bin/bash
# Makes etcd 3.6 acknowledge a write that only one of three members has. agent.md explains the cause.
#
# usage: wrong-voters.sh [lower-count | restore]
# It needs etcd, etcdctl and etcdutl on the PATH, and the ports 23791-23793 and 23801-23803 on 127.0.0.1.
# The exit code is 1 if the write was acknowledged, 0 if it was refused, and 2 if a step failed.
set -Eeu
hash etcd etcdctl etcdutl || exit 2
mode=${1:-lower-count}
dir=$(mktemp -d)
pids=()
trap 'stop "${!pids[@]}"; rm -rf "$dir"' EXIT
trap 'echo "line $LINENO failed" >&2; exit 2' ERR

peer() { echo "http://127.0.0.1:2380$1"; }
ctl() { etcdctl --endpoints="http://127.0.0.1:2379$1" "${@:2}"; }

retry() {
	for _ in {1..60}; do
		if "$@" >/dev/null 2>&1; then return; fi
		sleep 0.5
	done
	"$@"
}

start() {
	etcd --name="m$1" --data-dir="$dir/m$1" --listen-peer-urls="$(peer "$1")" --initial-advertise-peer-urls="$(peer "$1")" \
		--listen-client-urls="http://127.0.0.1:2379$1" --advertise-client-urls="http://127.0.0.1:2379$1" "${@:2}" 2>>"$dir/m$1.log" &
	pids[$1]=$!
}

stop() {
	for member in "$@"; do
		kill "${pids[member]}" || true
		wait "${pids[member]}" || true
		unset "pids[member]"
	done
}

restart() {
	stop "$1"
	start "$@"
	retry ctl "$1" put ready yes
	echo "m$1 restarted with $(grep -o 'voters=([0-9 ]*)' "$dir/m$1.log" | tail -1)"
}

# Raft replays 1 MiB at a time, so this puts the next membership change into a later batch.
fill() {
	local value
	value=$(printf '%8192s' x)
	for _ in {1..300}; do ctl 1 put filler "$value" >/dev/null; done
}

join() {
	local id
	retry ctl 1 member add "m$1" --learner --peer-urls="$(peer "$1")"
	id=$(ctl 1 member list | grep "$(peer "$1")" | cut -d, -f1)
	cluster+=",m$1=$(peer "$1")"
	start "$1" --initial-cluster="$cluster" --initial-cluster-state=existing
	retry ctl 1 member promote "$id"
	retry ctl "$1" put ready yes
}

cluster="m1=$(peer 1)"
start 1 --initial-cluster="$cluster"
retry ctl 1 put ready yes
flags=(--snapshot-count=200)
if [ "$mode" = restore ]; then
	ctl 1 snapshot save "$dir/snapshot" >/dev/null 2>&1
	stop 1
	rm -r "$dir/m1"
	etcdutl snapshot restore "$dir/snapshot" --name=m1 --data-dir="$dir/m1" \
		--initial-cluster="$cluster" --initial-advertise-peer-urls="$(peer 1)" >/dev/null 2>&1
	start 1
	retry ctl 1 put ready yes
	flags=()
fi
fill
join 2
join 3

restart 1 "${flags[@]}"
restart 1 "${flags[@]}"
echo "m1 lists $(ctl 1 member list --consistency=s | grep -c 'started.*false$') voters"

stop 2 3
if ! ctl 1 put precious data >/dev/null 2>&1; then
	echo "m1 refused a write while m2 and m3 were down"
	exit 0
fi
echo "m1 acknowledged a write while m2 and m3 were down"
stop 1
start 2
start 3
retry ctl 2 put ready yes
echo "m2 and m3 have a quorum, and read the key as '$(ctl 2 get precious --print-value-only)'"
exit 1
