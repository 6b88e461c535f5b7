package backup

import (
	"context"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/store"
)

// The kinds of backups, as logs and metrics name them.
const (
	etcdKind     = health.EtcdKind
	talosKind    = health.TalosKind
	externalKind = health.ExternalKind
)

// targetAge is how long a restore to a target holds up the retention. One that is stuck must not fill the store.
const targetAge = 24 * time.Hour

// subject is the cluster of one kind of backup: an Etcd, a TalosCluster or an external cluster.
type subject interface {
	engine.Source
	// open reads the cluster and the Secrets.
	open(context.Context) (store.Store, backup.Keys, error)
	// announcement describes a snapshot in progress.
	announcement() (reason, text string)
	// report sets the conditions that only this kind has.
	report(frame, *backup.Catalog)
}

func kindOf(b v1alpha1.Backup) string {
	switch b.(type) {
	case *v1alpha1.EtcdBackup:
		return etcdKind
	case *v1alpha1.ExternalEtcdBackup:
		return externalKind
	}
	return talosKind
}

func emptyLike(b v1alpha1.Backup) v1alpha1.Backup {
	switch kindOf(b) {
	case etcdKind:
		return &v1alpha1.EtcdBackup{}
	case externalKind:
		return &v1alpha1.ExternalEtcdBackup{}
	}
	return &v1alpha1.TalosEtcdBackup{}
}
