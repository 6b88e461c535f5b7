. /scripts/common.sh
export ETCDCTL_ENDPOINTS=http://$pod.$DOMAIN:2379
ctl member remove "$(own_id "$(ctl member list)")"
