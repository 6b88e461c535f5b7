# Starts a member. One that was removed, or has no data, joins the running cluster anew. Only the first three form a cluster.
. /scripts/common.sh
trap exit TERM
pause() {
	sleep "$1" &
	wait $!
}
[ "$TRIAL_SECONDS" -gt 0 ] || pause "$START_DELAY"

ordinal=${pod##*-}
name=$MEMBER_PREFIX-$ordinal
state=new
cluster=$(for i in 0 1 2; do printf '%s-%s=http://%s-%s.%s:2380,' "$MEMBER_PREFIX" $i "${pod%-*}" $i "$DOMAIN"; done)
cluster=${ETCD_INITIAL_CLUSTER:-${cluster%,}}
# etcd refuses a setting that is both a variable and a flag.
unset ETCD_INITIAL_CLUSTER ETCD_DATA_DIR

join() {
	rm -rf /data/etcd
	state=existing
	while :; do
		old=$(own_id "$(list_members)")
		[ -z "$old" ] || ctl member remove "$old"
		cluster=$(ctl member add "$name" --peer-urls="$peer" | sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"/\1/p')
		[ -z "$cluster" ] || return
		sleep 1
	done
}

# A single member is no majority of the pods, so a removed member does not join it, and crashes.
if members=$(list_members) && [ "$(echo "$members" | wc -l)" -gt 1 ]; then
	if [ -z "$(own_id "$(echo "$members" | grep -v unstarted)")" ]; then
		join
	elif [ ! -d /data/etcd/member/wal ] && "$REPLACES_OLD_MEMBER"; then
		join
	fi
elif [ "$ordinal" -gt 2 ] && [ ! -d /data/etcd/member ]; then
	join
fi

export ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
set -- --name="$name" --data-dir=/data/etcd --listen-peer-urls=http://0.0.0.0:2380 --initial-advertise-peer-urls="$peer" \
	--advertise-client-urls="http://$pod.$DOMAIN:2379" --initial-cluster="$cluster" --initial-cluster-state=$state
if [ "$TRIAL_SECONDS" -gt 0 ]; then
	etcd "$@" &
	trial=$!
	pause "$TRIAL_SECONDS"
	kill $trial
	wait $trial
	pause "$START_DELAY"
fi
exec etcd "$@"
