package external

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	backup "github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// access is how the manager logs in to a cluster.
type access struct {
	// source identifies the versions of the Secrets.
	source      string
	credentials backup.Credentials
}

// readCredentials returns only the API server's errors. Unusable Secrets are a failure of the check.
func (c *check) readCredentials(ctx context.Context) error {
	spec, source := c.object.Spec, ""
	var secrets [2]*corev1.Secret
	for i, name := range []string{spec.CredentialsRef.Name, spec.CARef.Name} {
		if source += "/"; name == "" {
			continue
		}
		secret, err := cycle.Get[corev1.Secret](ctx, c.reconciler.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name})
		if secret == nil {
			c.failure.credentials = errors.New("there is no Secret " + name)
			return err
		}
		secrets[i], source = secret, source+string(secret.UID)+" "+secret.ResourceVersion
	}
	c.failure.credentials = c.parseCredentials(secrets[0], secrets[1], source)
	return nil
}

func (c *check) parseCredentials(secret, ca *corev1.Secret, source string) (err error) {
	if secret != nil {
		if c.secret = secret.Data; c.secret == nil { // A nil map stands for no Secret.
			c.secret = map[string][]byte{}
		}
	}
	if ca != nil {
		if c.secret, err = backup.WithCA(c.secret, ca); err != nil {
			return err
		}
	}
	key := client.ObjectKeyFromObject(c.object)
	if known, ok := c.reconciler.logins.Load(key); ok && known.(access).source == source {
		c.credentials = known.(access).credentials
	} else if c.credentials, err = backup.ParsePodCredentials(c.secret, c.object.Spec.CARef.Name); err != nil {
		return err
	}
	c.reconciler.logins.Store(key, access{source, c.credentials})
	c.expiry = c.credentials.ExpiryProblem(c.object.Spec.CredentialsRef.Name, c.reconciler.Clock.Now())
	return nil
}
