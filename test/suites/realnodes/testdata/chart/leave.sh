. /scripts/common.sh
export ETCDCTL_ENDPOINTS=$SCHEME://$pod.$DOMAIN:2379
ctl member remove "$(own_id "$(ctl member list)")"
