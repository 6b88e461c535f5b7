package seed

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

var errLockedOut = errors.New("the snapshot has authentication enabled; set spec.etcd.auth, or set spec.etcd.clientTLS with a client certificate whose common name is one of its users with the role root")

// ErrDisablesAuthentication refuses a snapshot that would open a cluster to anonymous clients.
var ErrDisablesAuthentication = errors.New("the restore would disable authentication, which the cluster requires and the snapshot does not. " +
	"Restore a later state, set spec.etcd.auth, or accept that with --allow-disabling-authentication " +
	"(spec.restore.allowDisablingAuthentication)")

// Access is how the controller and the agents will connect to the restored cluster.
type Access struct {
	// User is the common name of their client certificate. It is empty without client TLS.
	User string `json:"user"`
	// KeepAuthentication is set if the snapshot must have authentication enabled.
	KeepAuthentication bool `json:"keepAuthentication,omitempty"`
}

// check fails if the database has authentication enabled, and would not let the user manage members.
// No second member could join such a cluster. It also enforces KeepAuthentication.
func (a *Access) check(database string) (err error) {
	db, err := bbolt.Open(database, 0, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return fmt.Errorf("open the snapshot: %w", err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return db.View(func(tx *bbolt.Tx) error {
		get := func(bucket backend.Bucket, key []byte) []byte {
			if b := tx.Bucket(bucket.Name()); b != nil {
				return b.Get(key)
			}
			return nil
		}
		isEnabled := bytes.Equal(get(schema.Auth, schema.AuthEnabledKeyName), []byte{1})
		if a.KeepAuthentication && !isEnabled {
			return ErrDisablesAuthentication
		}
		user := &authpb.User{}
		if !isEnabled || proto.Unmarshal(get(schema.AuthUsers, []byte(a.User)), user) == nil && slices.Contains(user.Roles, "root") {
			return nil
		}
		return errLockedOut
	})
}
