package external

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/internal/etcd/login"
)

// maxPEMFile is the limit of a Secret, in bytes.
const maxPEMFile = 1 << 20

// Flags are the values of etcdctl's connection flags.
type Flags struct {
	Endpoints []string
	// CACert, Cert and Key are paths.
	CACert, Cert, Key     string
	User, Password        string
	InsecureSkipTLSVerify bool
}

// Load returns the endpoints as URLs, and credentials that read the files again for each connection.
func (f Flags) Load() (endpoints []string, c Credentials, err error) {
	hasTLSFlags := f.CACert+f.Cert+f.Key != "" || f.InsecureSkipTLSVerify
	if endpoints, err = parseEndpoints(f.Endpoints, hasTLSFlags); err != nil {
		return nil, c, err
	}
	c.isFromFlags = true
	if f.User != "" || f.Password != "" {
		if f.Password == "" {
			return nil, c, errors.New("--user needs a password; set ETCDCTL_PASSWORD or --password")
		}
		c.login = login.ForUser(cmp.Or(f.User, login.User), f.Password)
	}
	hasTLS, err := usesTLS(endpoints, flagNames)
	switch {
	case err != nil:
		return nil, c, err
	case hasTLSFlags && !hasTLS:
		return nil, c, errors.New("flags for TLS are set, but --endpoints do not begin with https://")
	case (f.Cert == "") != (f.Key == ""):
		return nil, c, errors.New("--cert and --key must be used together")
	case hasTLS:
		c.files = &certificateFiles{flags: f, piped: map[string][]byte{}}
		_, err = c.files.load()
	}
	return endpoints, c, err
}

// parseEndpoints also accepts HOST:PORT, as etcdctl does.
func parseEndpoints(given []string, hasTLSFlags bool) (endpoints []string, _ error) {
	if len(given) == 0 {
		return nil, errors.New("--endpoints is empty")
	}
	scheme := "http://"
	if hasTLSFlags || slices.ContainsFunc(given, isHTTPS) {
		scheme = "https://"
	}
	for i, endpoint := range given {
		if endpoint = strings.TrimSpace(endpoint); !strings.Contains(endpoint, "://") {
			endpoint = scheme + endpoint
		}
		u, err := url.Parse(strings.TrimSuffix(endpoint, "/"))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Port() == "" || u.Path != "" || u.User != nil {
			// The value is not quoted, because it may contain a password.
			return nil, fmt.Errorf("value %d of --endpoints is not https://HOST:PORT, http://HOST:PORT or HOST:PORT", i+1)
		}
		endpoints = append(endpoints, u.String())
	}
	return endpoints, nil
}

// certificateFiles follows the renewals of the files that the flags name.
type certificateFiles struct {
	flags Flags

	mu        sync.Mutex
	lastValid certificates
	// piped has the content of the paths that can be read only once.
	piped map[string][]byte
}

// load returns the last valid certificates beside an error, because a renewal replaces the files one by one.
func (f *certificateFiles) load() (certificates, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	ca, caErr := f.read("--cacert", f.flags.CACert)
	certificate, certificateErr := f.read("--cert", f.flags.Cert)
	key, keyErr := f.read("--key", f.flags.Key)
	if err := cmp.Or(caErr, certificateErr, keyErr); err != nil {
		return f.lastValid, err
	}
	loaded, err := parseTLS(ca, certificate, key, flagNames)
	if err == nil {
		loaded.tls.InsecureSkipVerify = f.flags.InsecureSkipTLSVerify
		f.lastValid = loaded
	}
	return f.lastValid, err
}

func (f *certificateFiles) read(flag, path string) ([]byte, error) {
	if data, isPiped := f.piped[path]; isPiped || path == "" {
		return data, nil
	}
	if strings.Contains(path, "-----BEGIN") { // The error of Open would quote the key.
		return nil, fmt.Errorf("%s: expected the path of a file, not its content", flag)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	defer func() { _ = file.Close() }() // It is only read.
	data, err := io.ReadAll(io.LimitReader(file, maxPEMFile))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	if data = trimText(data); len(data) == 0 { // An empty --cacert must not fall back to the system's CAs.
		return nil, fmt.Errorf("%s: %s is empty", flag, path)
	}
	if info, err := file.Stat(); err == nil && !info.Mode().IsRegular() {
		f.piped[path] = data
	}
	return data, nil
}
