package seed

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot/worker"
)

// enableAuthentication enables authentication in a database. It returns the users, other than Quorate's, that existed
// while authentication was disabled.
//
// A snapshot may have credentials that were revoked since. It therefore loses Quorate's users and the root
// password, which the controller then sets as they are now.
func enableAuthentication(database string, isSnapshot bool, now time.Time) (openUsers []string, err error) {
	err = worker.EditBuckets(database, []backend.Bucket{schema.Auth, schema.AuthUsers, schema.AuthRoles}, func(path string) (err error) {
		openUsers, err = enableIn(path, isSnapshot, now)
		return err
	})
	return openUsers, err
}

func enableIn(database string, isSnapshot bool, now time.Time) (openUsers []string, err error) {
	quiet := zap.NewNop()
	db := backend.NewDefaultBackend(quiet, database, backend.WithMmapSize(0))
	defer func() { err = errors.Join(err, db.Close()) }()
	tokens, err := auth.NewTokenProvider(quiet, "", nil, 0)
	if err != nil {
		return nil, err
	}
	stored := schema.NewAuthBackend(quiet, db)
	store := auth.NewAuthStore(quiet, stored, tokens, 0)
	defer func() { err = errors.Join(err, store.Close()) }()
	wasEnabled := store.IsAuthEnabled()
	if wasEnabled && !isSnapshot {
		return nil, nil
	}
	store.AuthDisable() // Otherwise root cannot be deleted.
	revoked := []string{login.User}
	for _, role := range stored.GetAllRoles() {
		if user := login.UserOf(string(role.Name)); user != "" {
			revoked = append(revoked, user)
		}
	}
	for _, user := range stored.GetAllUsers() {
		name := string(user.Name)
		if slices.Contains(revoked, name) {
			if _, err := store.UserDelete(&etcdserverpb.AuthUserDeleteRequest{Name: name}); err != nil {
				return nil, err
			}
		} else if !wasEnabled {
			openUsers = append(openUsers, name)
		}
	}
	_, added := store.UserAdd(&etcdserverpb.AuthUserAddRequest{Name: login.User, HashedPassword: login.NoPasswordHash})
	_, granted := store.UserGrantRole(&etcdserverpb.AuthUserGrantRoleRequest{User: login.User, Role: login.User})
	if err := errors.Join(added, granted, store.AuthEnable()); err != nil {
		return nil, err
	}
	// etcd accepts a token for keys unless its revision is lower than this one. Going back to the snapshot's
	// revision would revive the tokens of every password that was replaced since.
	tx := stored.BatchTx()
	tx.Lock()
	defer tx.Unlock()
	tx.UnsafeSaveAuthRevision(max(store.Revision(), uint64(now.UnixMilli())))
	return openUsers, nil
}
