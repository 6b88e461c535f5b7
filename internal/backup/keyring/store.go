package keyring

import (
	"context"
	"fmt"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/plaintext"
	"github.com/quorate/quorate/internal/store"
)

// FromBackup is the store of a backup, with the credentials of its Secret. It
// fails with store.ErrSettings if Secret or keys are missing or cannot be used; an error of the
// API server is none of those. The store is asked nothing yet.
func (lends Lender) FromBackup(ctx context.Context, reader client.Reader, b v1alpha1.Backup) (store.Store, error) {
	o, err := lends.BackupOptions(ctx, reader, b)
	if err != nil {
		return nil, err
	}
	s, err := store.New(o)
	if err != nil {
		return nil, fmt.Errorf("backup %s: %w", client.ObjectKeyFromObject(b), err)
	}
	return s, nil
}

// Stores returns FromBackup for one reader.
func (lends Lender) Stores(reader client.Reader) func(context.Context, *v1alpha1.TalosEtcdBackup) (store.Store, error) {
	return func(ctx context.Context, b *v1alpha1.TalosEtcdBackup) (store.Store, error) {
		return lends.FromBackup(ctx, reader, b)
	}
}

// BackupOptions are what FromBackup makes the store with, for one that must do without
// the API server later.
func (lends Lender) BackupOptions(ctx context.Context, reader client.Reader, b v1alpha1.Backup) (store.Options, error) {
	at := b.BackupSpec().ObjectStore
	o := store.Options{
		Provider: at.Provider, Endpoint: at.Endpoint, HostStyle: at.HostStyle, Region: at.Region, Bucket: at.Bucket, Prefix: at.Prefix,
		ServerSideEncryption: at.ServerSideEncryption, KMSKeyID: at.KMSKeyID,
	}
	if at.CredentialsRef.Name == "" {
		if lends == nil {
			lends = notLent
		}
		if err := lends(b); err != nil {
			return store.Options{}, fmt.Errorf("%w: %w", store.ErrSettings, err)
		}
		o.CloudIdentity = true
		return o, nil
	}
	type field struct {
		key  string
		into *string
	}
	fields := []field{
		{store.KeyAccessKeyID, &o.AccessKeyID}, {store.KeySecretAccessKey, &o.SecretAccessKey}, {store.KeySessionToken, &o.SessionToken},
	}
	if at.Provider == v1alpha1.ProviderAzure {
		fields = []field{{store.KeyAccountName, &o.AccountName}, {store.KeyAccountKey, &o.AccountKey}}
	}
	name := types.NamespacedName{Namespace: b.GetNamespace(), Name: at.CredentialsRef.Name}
	secret := &corev1.Secret{}
	err := reader.Get(ctx, name, secret)
	switch {
	case apierrors.IsNotFound(err):
		return store.Options{}, fmt.Errorf("%w: Secret %s not found; create it with the keys %s and %s",
			store.ErrSettings, name, fields[0].key, fields[1].key)
	case err != nil:
		return store.Options{}, fmt.Errorf("get Secret %s: %w", name, err)
	}
	for _, field := range fields {
		*field.into = strings.TrimSpace(plaintext.Decode(secret.Data[field.key])) // echo ends a value with a line break.
		switch {
		case *field.into == "" && field.key == store.KeyAccessKeyID && len(secret.Data[store.KeyAccountKey]) > 0:
			return store.Options{}, fmt.Errorf("%w: Secret %s has credentials for Azure; "+
				"set spec.objectStore.provider to Azure", store.ErrSettings, name)
		case *field.into == "" && field.key != store.KeySessionToken:
			return store.Options{}, fmt.Errorf("%w: Secret %s has no key %s; add the store's credentials to the Secret",
				store.ErrSettings, name, field.key)
		case strings.ContainsFunc(*field.into, unicode.IsControl):
			return store.Options{}, fmt.Errorf("%w: the key %s of Secret %s has multiple lines or is UTF-16; store only the value, in UTF-8",
				store.ErrSettings, field.key, name)
		}
	}
	o.CA = secret.Data[store.KeyCA]
	return o, nil
}
