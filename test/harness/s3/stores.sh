# Runs one step of starting an object store, in the folder DIR. The store's programs are in PREFIX/bin.
# The store listens only on HOST, serves S3 on PORT for REGION, and accepts ACCESS_KEY and SECRET_KEY.
set -eu
cd "$DIR"
export HOME="$DIR" PATH="$PREFIX/bin:/usr/bin:/bin" GARAGE_CONFIG_FILE=garage.toml CEPH_CONF="$DIR/ceph.conf"

case $1 in ceph-*)
	# Debian's packages are unpacked and not installed.
	lib=$(echo "$PREFIX"/lib/*-linux-gnu)
	export LD_LIBRARY_PATH="$lib:$lib/ceph:$PREFIX/../lib/${lib##*/}" PYTHONPATH="$PREFIX/lib/python3/dist-packages"
	;;
esac

case $1 in
minio)
	export MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off MINIO_BROWSER=off MINIO_ROOT_USER="$ACCESS_KEY" MINIO_ROOT_PASSWORD="$SECRET_KEY"
	export MINIO_KMS_SECRET_KEY="$KMS_KEY:$(head -c 32 /dev/urandom | base64)"
	exec minio server data --quiet --address "$HOST:$PORT"
	;;
garage)
	cat >garage.toml <<-EOF
		metadata_dir = "$DIR/metadata"
		data_dir = "$DIR/data"
		replication_factor = 1
		rpc_bind_addr = "$HOST:3901"
		rpc_public_addr = "$HOST:3901"
		rpc_secret = "$SECRET_KEY"
		[s3_api]
		s3_region = "$REGION"
		api_bind_addr = "$HOST:$PORT"
	EOF
	exec garage server
	;;
garage-layout)
	garage layout assign --zone test --capacity 5G "$(garage node id --quiet | cut -c1-16)"
	garage layout apply --version 1
	;;
garage-user)
	garage key import --yes "$ACCESS_KEY" "$SECRET_KEY"
	garage key allow --create-bucket "$ACCESS_KEY"
	;;
seaweedfs)
	cat >s3.json <<-EOF
		{"identities": [{"name": "test", "actions": ["Admin"], "credentials": [{"accessKey": "$ACCESS_KEY", "secretKey": "$SECRET_KEY"}]}]}
	EOF
	# SeaweedFS calls itself through sockets with fixed names in /tmp, so two servers would mix their data.
	exec flock --no-fork /tmp/quorate-seaweedfs.lock \
		weed server -ip "$HOST" -dir "$DIR" -master.telemetry=false -master.volumeSizeLimitMB 256 -volume.max 40 \
		-filer.localSocket filer.sock -s3 -s3.localSocket s3.sock -s3.port "$PORT" -s3.port.iceberg 0 -s3.config s3.json
	;;
ceph-monitor)
	fsid=$(cat /proc/sys/kernel/random/uuid)
	cat >ceph.conf <<-EOF
		[global]
		fsid = $fsid
		mon host = v2:$HOST:3300
		public addr = $HOST
		cluster addr = $HOST
		auth cluster required = none
		auth service required = none
		auth client required = none
		ms mon client mode = crc
		admin socket = ""
		log file = $DIR/\$name.log
		mon cluster log to file = false
		run dir = $DIR
		crash dir = $DIR
		mon data = $DIR/mon
		osd data = $DIR/osd
		rgw data = $DIR/rgw
		plugin dir = $lib/ceph
		erasure code dir = $lib/ceph/erasure-code
		osd class dir = $lib/rados-classes
		mon data avail crit = 1
		paxos propose interval = 0.05
		osd pool default size = 1
		osd pool default pg num = 4
		osd crush chooseleaf type = 0
		osd objectstore = memstore
		memstore device bytes = 4G
		rgw frontends = beast endpoint=$HOST:$PORT
	EOF
	mkdir mon osd rgw
	monmaptool --create --addv a "[v2:$HOST:3300]" --fsid "$fsid" monmap
	ceph-mon -i a --mkfs --monmap monmap
	exec ceph-mon -i a -f
	;;
ceph-disk)
	ceph osd create
	ceph-osd -i 0 --mkfs
	;;
ceph-osd)
	exec ceph-osd -i 0 -f
	;;
ceph-user)
	exec radosgw-admin user create --uid test --display-name test --access-key "$ACCESS_KEY" --secret-key "$SECRET_KEY"
	;;
ceph-gateway)
	exec radosgw -f -n client.admin
	;;
esac
