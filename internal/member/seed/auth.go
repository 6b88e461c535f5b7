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

// Access is how the controller and the agents will connect to the restored cluster.
type Access struct {
	// User is the common name of their client certificate. It is empty without client TLS.
	User string `json:"user"`
}

// check fails if the database has authentication enabled, and would not let the user manage members.
// No second member could join such a cluster.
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
		user := &authpb.User{}
		if !bytes.Equal(get(schema.Auth, schema.AuthEnabledKeyName), []byte{1}) ||
			proto.Unmarshal(get(schema.AuthUsers, []byte(a.User)), user) == nil && slices.Contains(user.Roles, "root") {
			return nil
		}
		return errLockedOut
	})
}
