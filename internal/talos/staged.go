package talos

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	cosi "github.com/cosi-project/runtime/api/v1alpha1"
	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"google.golang.org/grpc"
)

// ConfigStaged reports whether the node's stored machine configuration differs from the running one, as
// after one was applied in staged mode, and while one is applied in try mode. It needs Admin, because
// configurations have secrets. They are compared and not kept.
func (c *client) ConfigStaged(ctx context.Context) (bool, error) {
	stored, storedErr := c.configuration(ctx, config.PersistentID)
	if storedErr != nil && !errors.Is(storedErr, ErrNotFound) {
		return false, storedErr
	}
	running, err := c.configuration(ctx, config.ActiveID)
	switch {
	case storedErr != nil && errors.Is(err, ErrNotFound):
		return false, nil
	case err != nil:
		return false, err
	case storedErr != nil:
		// A node that booted from its disk does not publish the stored configuration. The running one starts at
		// version 1, and only a try and its rollback change it without publishing one.
		version, err := resource.ParseVersion(running.GetMetadata().GetVersion())
		return err == nil && version.Value() > 0 && version.Value()%2 == 0, nil
	}
	return !bytes.Equal(stored.GetSpec().GetProtoSpec(), running.GetSpec().GetProtoSpec()), nil
}

// HasEncryptionKey reports whether the node's running configuration contains the key with which the bundle says
// that Secrets are encrypted. It searches the text, because Talos 1.14 has the keys in a free-form document.
// The error is ErrBundle if the bundle has no key.
func (r *Restorer) HasEncryptionKey(ctx context.Context) (bool, error) {
	running, err := r.configuration(ctx, config.ActiveID)
	if err != nil {
		return false, err
	}
	var key string
	if s := r.bundle.secrets.Secrets; s != nil {
		key = cmp.Or(s.SecretboxEncryptionSecret, s.AESCBCEncryptionSecret)
	}
	if key == "" {
		return false, fmt.Errorf("%w: secrets.secretboxencryptionsecret is missing", ErrBundle)
	}
	return bytes.Contains(running.GetSpec().GetProtoSpec(), []byte(key)), nil
}

func (c *client) configuration(ctx context.Context, id resource.ID) (*cosi.Resource, error) {
	return ask(ctx, c, c.timeouts.Read, "compare the stored machine configuration with the running one", func(ctx context.Context) (*cosi.Resource, error) {
		answer, err := c.state.Get(ctx, &cosi.GetRequest{Namespace: config.NamespaceName, Type: config.MachineConfigType, Id: id, Options: &cosi.GetOptions{}},
			grpc.MaxCallRecvMsgSize(maxConfiguration))
		if err == nil && len(answer.GetResource().GetSpec().GetProtoSpec()) == 0 {
			err = errEmpty
		}
		return answer.GetResource(), err
	})
}
