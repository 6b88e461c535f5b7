package store

import (
	"strings"
	"testing"
)

// This test makes the credential and never asks it for a token, so it connects to nothing even if the check is broken.
func TestWorkloadIdentityRefusesToDetectTheRegion(t *testing.T) {
	variables := []string{"AZURE_REGIONAL_AUTHORITY_NAME", "MSAL_FORCE_REGION"}
	for name, value := range map[string]string{
		"AZURE_AUTHORITY_HOST": "https://127.0.0.1", "AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client", "AZURE_FEDERATED_TOKEN_FILE": t.TempDir(),
		variables[0]: "", variables[1]: "",
	} {
		t.Setenv(name, value)
	}
	for _, name := range variables {
		t.Setenv(name, "TryAutoDetect")
		if _, err := (workloadIdentity{}).credential(); err == nil || !strings.HasPrefix(err.Error(), name+" requires the instance metadata") {
			t.Errorf("%s: %v", name, err)
		}
		t.Setenv(name, "westeurope")
		if _, err := (workloadIdentity{}).credential(); err != nil {
			t.Errorf("%s with a region: %v", name, err)
		}
	}
}
