pod=$(hostname)
peer=http://$pod.$DOMAIN:2380
ctl() { etcdctl --dial-timeout=1s --command-timeout=2s "$@"; }

# The Service also leads to members that have not started, so a call may need several attempts.
list_members() {
	for _ in 1 2 3 4 5 6; do
		ctl member list && return
	done
	return 1
}

own_id() { echo "$1" | grep -F "$peer" | cut -d, -f1; }
