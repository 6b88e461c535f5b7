package export

import (
	"bytes"
	"context"
	"crypto/aes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"
	"k8s.io/apiserver/pkg/storage/value"
	aestransformer "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"

	"github.com/quorate/quorate/internal/snapshot"
)

// Keyring has the keys of encryption at rest. A value names its provider, and every key of that provider
// is tried, so it does not matter for which resources and in which order the keys were configured.
type Keyring []key

type key struct {
	provider, name string
	transformer    value.Transformer
}

// KeysOfBundle returns the keys of a Talos secrets bundle.
func KeysOfBundle(bundle []byte) (keys Keyring, err error) {
	box, cbc, err := snapshot.EncryptionSecrets(bundle)
	if err == nil && box != "" {
		err = keys.add("secretbox", "key2", box)
	}
	if err == nil && cbc != "" {
		err = keys.add("aescbc", "key1", cbc)
	}
	return keys, err
}

// encryptionConfiguration is what is needed of the API server's file.
type encryptionConfiguration struct {
	Kind      string
	Resources []struct {
		Providers []map[string]struct {
			Keys []struct{ Name, Secret string }
		}
	}
}

// KeysOfConfiguration returns the keys of an EncryptionConfiguration. Its errors quote no key.
func KeysOfConfiguration(file []byte) (keys Keyring, _ error) {
	found := false
	for decoder := yamlv3.NewDecoder(bytes.NewReader(file)); ; {
		var config encryptionConfiguration
		err := decoder.Decode(&config)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			// The parser's text may quote a key, so only its line is kept.
			return nil, errors.New(lineNumber.FindString(err.Error()) + "not a valid EncryptionConfiguration in YAML or JSON")
		}
		// Talos writes the kind's earlier name.
		if config.Kind != "EncryptionConfiguration" && config.Kind != "EncryptionConfig" {
			continue
		}
		for _, resource := range config.Resources {
			for _, providers := range resource.Providers {
				for provider, settings := range providers {
					found = true
					for _, k := range settings.Keys {
						if err := keys.add(provider, k.Name, k.Secret); err != nil {
							return nil, err
						}
					}
				}
			}
		}
	}
	if !found {
		return nil, errors.New("found no EncryptionConfiguration with providers; use the file that the API server's --encryption-provider-config names")
	}
	return keys, nil
}

var lineNumber = regexp.MustCompile(`line \d+: `)

func (r *Keyring) add(provider, name, encoded string) error {
	secret, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded))
	if err != nil {
		return fmt.Errorf("the secret of %s key %q is not base64", provider, name)
	}
	k := key{provider: provider, name: name}
	block, err := aes.NewCipher(secret)
	switch {
	case provider != "secretbox" && provider != "aescbc" && provider != "aesgcm":
		return fmt.Errorf("unknown provider %q; expected aescbc, aesgcm, secretbox, identity or kms", provider)
	case err != nil, provider == "secretbox" && len(secret) != 32:
		return fmt.Errorf("the secret of %s key %q has %d bytes; expected 32, or for AES also 16 or 24", provider, name, len(secret))
	case provider == "secretbox":
		k.transformer = secretbox.NewSecretboxTransformer([32]byte(secret))
	case provider == "aescbc":
		k.transformer = aestransformer.NewCBCTransformer(block)
	default:
		k.transformer, err = aestransformer.NewGCMTransformer(block)
		if err != nil {
			return fmt.Errorf("use aesgcm key %q: %w", name, err)
		}
	}
	*r = append(*r, k)
	return nil
}

// decrypt opens a value of the form k8s:enc:PROVIDER:VERSION:NAME:DATA, and returns any other as it is.
func (r Keyring) decrypt(etcdKey string, stored []byte) ([]byte, error) {
	rest, encrypted := bytes.CutPrefix(stored, []byte("k8s:enc:"))
	if !encrypted {
		return stored, nil
	}
	parts := bytes.SplitN(rest, []byte(":"), 4)
	if len(parts) < 4 {
		return nil, errNoObject
	}
	provider, name := string(parts[0]), string(parts[2])
	if provider == "kms" {
		return nil, fmt.Errorf("encrypted by the KMS plugin %.64q, which export cannot call; restore the snapshot for an API server that has the plugin", name)
	}
	for _, k := range r {
		// A name can contain colons, as those of k3s do.
		data, ok := bytes.CutPrefix(rest, []byte(provider+":v1:"+k.name+":"))
		if !ok {
			data = parts[3]
		}
		// The CBC transformer panics on a value that ends after its IV.
		if k.provider != provider || len(data) <= aes.BlockSize {
			continue
		}
		// CBC has no authentication, so a wrong key can yield noise instead of an error.
		if plain, _, err := k.transformer.TransformFromStorage(context.Background(), data, value.DefaultContext(etcdKey)); err == nil && isEncoded(plain) {
			return plain, nil
		}
	}
	if len(r) == 0 {
		return nil, fmt.Errorf("encrypted with %.16s key %.64q; use --encryption-config, or --bundle for Talos", provider, name)
	}
	return nil, fmt.Errorf("encrypted with %.16s key %.64q, and none of the given keys decrypts it; use the keys that the cluster had at the time of the snapshot", provider, name)
}
