# Starts a member. One that was removed, or has no data, joins the running cluster anew. Only the first three form a cluster.
. /scripts/common.sh
trap exit TERM
sleep "$START_DELAY" &
wait

ordinal=${pod##*-}
name=$MEMBER_PREFIX-$ordinal
state=new
cluster=$(for i in 0 1 2; do printf '%s-%s=http://%s-%s.%s:2380,' "$MEMBER_PREFIX" $i "${pod%-*}" $i "$DOMAIN"; done)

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

if members=$(list_members); then
	[ -d /data/etcd/member/wal ] && [ -n "$(own_id "$(echo "$members" | grep -v unstarted)")" ] || join
elif [ "$ordinal" -gt 2 ] && [ ! -d /data/etcd/member ]; then
	join
fi

[ $# -gt 0 ] || export ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
exec etcd --name="$name" --data-dir=/data/etcd --listen-peer-urls=http://0.0.0.0:2380 --initial-advertise-peer-urls="$peer" \
	--advertise-client-urls="$SCHEME://$pod.$DOMAIN:2379" --initial-cluster="${cluster%,}" --initial-cluster-state=$state "$@"
