# Removes each member whose name is not in the list of the upgraded release.
set -e
. /scripts/common.sh
members=$(list_members)
echo "$members" | while IFS=', ' read -r id _ name _; do
	case ,$ETCD_INITIAL_CLUSTER in
	*",$name="*) ;;
	*) ctl member remove "$id" ;;
	esac
done
