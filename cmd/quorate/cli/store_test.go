package cli

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"
)

// serveAWS is a bucket that denies access with the key and the region of the signature, and every issuer of credentials.
func serveAWS(w http.ResponseWriter, r *http.Request) {
	const keys = `{"Code": "Success", "AccessKeyId": %q, "SecretAccessKey": "hidden", "Token": "t", "Expiration": "2999-01-01T00:00:00Z"}`
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, "/backups"):
		_, scope, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
		parts := strings.Split(scope, "/")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<Error><Code>AccessDenied</Code><Message>%s in %s</Message></Error>", parts[0], parts[2])
	case path == "/":
		fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>web</AccessKeyId>
<SecretAccessKey>hidden</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	case path == "/container", strings.HasSuffix(path, "/instance"):
		fmt.Fprintf(w, keys, path[strings.LastIndex(path, "/")+1:])
	default: // The instance metadata's token, and its list of roles.
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		fmt.Fprint(w, "instance")
	}
}

func TestStoreCredentials(t *testing.T) {
	var requestsByName atomic.Int32
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Host, "localhost") {
			requestsByName.Add(1)
		}
		serveAWS(w, r)
	})
	plain, secure := httptest.NewServer(handler), httptest.NewTLSServer(handler)
	defer plain.Close()
	defer secure.Close()
	// A host name stands in for an address outside this machine, so that a broken guard reaches only this test's server.
	expand := strings.NewReplacer("$URL", plain.URL, "$TLS", secure.URL, "$NAME", strings.Replace(plain.URL, "127.0.0.1", "localhost", 1))
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
			_ = os.Unsetenv(name) // Setenv has accepted the name, and restores the value.
		}
	}
	const (
		endpoint  = "--s3-endpoint=$URL"
		variables = "AWS_ACCESS_KEY_ID=variable AWS_SECRET_ACCESS_KEY=hidden"
		web       = "AWS_WEB_IDENTITY_TOKEN_FILE=ca.crt AWS_ROLE_ARN=arn:aws:iam::123456789012:role/backups AWS_ENDPOINT_URL_STS="
		keys      = "[default]\naws_access_key_id = file\naws_secret_access_key = hidden\n" +
			"[other]\r\naws_access_key_id=other\r\naws_secret_access_key=hidden\r\n"
		config = "[default]\nregion = eu-1\nendpoint_url = $URL\n" +
			"[profile other]\nca_bundle = ca.crt\nservices = own\n[services own]\ns3 =\n  endpoint_url = $TLS\n"
		process = "[default]\ncredential_process = echo '{\"Version\": 1, \"AccessKeyId\": \"process\", \"SecretAccessKey\": \"hidden\""
		refused = "only from a loopback address"
	)
	for name, c := range map[string]struct{ flags, env, keys, config, want string }{
		"the default profile":    {"", "", keys, config, "file in eu-1"},
		"a named profile":        {"", "AWS_PROFILE=other", keys, config, "other in us-east-1"},
		"variables before files": {"", "AWS_DEFAULT_REGION=eu-2", keys, config, "file in eu-2"},
		"keys and a profile":     {"", variables + " AWS_ENDPOINT_URL=$URL", keys, config, "would go to AWS in us-east-1"},
		"keys and a broken file": {"", variables + " AWS_PROFILE=gone", keys, "\ufeff", "would go to AWS in us-east-1"},
		"flags before variables": {endpoint + " --s3-region=us-east-1", "AWS_ENDPOINT_URL=$NAME", keys, config, "file in us-east-1"},
		"a complete command":     {endpoint, variables + " AWS_PROFILE=gone AWS_REGION=eu-2", keys, config, "variable in us-east-1"},
		"a process":              {endpoint, "", "", process + "}'", "process in"},
		"a web identity":         {endpoint, web + "$URL", "", "", "web in"},
		"a container role":       {endpoint, "AWS_CONTAINER_CREDENTIALS_FULL_URI=$URL/container", "", "", "container in"},
		"an instance role":       {endpoint, "AWS_EC2_METADATA_SERVICE_ENDPOINT=$URL", "", "", "instance in"},

		"nothing":               {endpoint, "AWS_EC2_METADATA_DISABLED=true", "", "", "settings: no credentials were found"},
		"half of the variables": {endpoint, "AWS_ACCESS_KEY_ID=variable", keys, "", "or neither"},
		"an unknown profile":    {endpoint, "AWS_PROFILE=gone", keys, "", "gone"},
		"a byte order mark":     {endpoint, "", keys, "\ufeff" + config, "save it as plain UTF-8"},
		"disabled metadata":     {endpoint, "AWS_EC2_METADATA_DISABLED=true AWS_EC2_METADATA_SERVICE_ENDPOINT=$URL", "", "", "has no role"},
		"a broken process":      {endpoint, "", "", process + "'", "not the expected JSON"},

		"a remote web identity":   {endpoint, web + "$NAME", "", "", refused},
		"a remote container role": {endpoint, "AWS_CONTAINER_CREDENTIALS_FULL_URI=$NAME/container", "", "", refused},
		"a remote instance role":  {endpoint, "AWS_EC2_METADATA_SERVICE_ENDPOINT=$NAME", "", "", refused},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
			for file, text := range map[string]string{"keys": c.keys, "config": expand.Replace(c.config), "ca.crt": string(ca)} {
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for entry := range strings.FieldsSeq("AWS_SHARED_CREDENTIALS_FILE=keys AWS_CONFIG_FILE=config " + expand.Replace(c.env)) {
				variable, value, _ := strings.Cut(entry, "=")
				t.Setenv(variable, value)
			}
			err := listStore(t, expand.Replace(c.flags))
			if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "hidden") {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if n := requestsByName.Swap(0); n > 0 {
				t.Errorf("%d requests went to a host name", n)
			}
		})
	}
}

func listStore(t *testing.T, args string) error {
	var f StoreFlags
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.AddFlags(flags, "")
	if err := flags.Parse(strings.Fields("--store=s3://backups " + args)); err != nil {
		t.Fatal(err)
	}
	opened, err := f.Open()
	if err != nil {
		return err
	}
	if at := f.Settings(); at.Endpoint == "" {
		return fmt.Errorf("the request would go to AWS in %s", at.Region)
	}
	for _, err = range opened.List(t.Context(), "") {
		if err != nil {
			return err
		}
	}
	return nil
}
