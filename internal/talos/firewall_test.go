package talos

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"
)

func TestFirewallRuleOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/talos/setup.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("```yaml\n([^`]*kind: NetworkRuleConfig[^`]*)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the page has no NetworkRuleConfig")
	}
	config, err := configloader.NewFromBytes(block[1])
	if err != nil {
		t.Fatal(err)
	}
	rule, ok := config.Documents()[0].(*network.RuleConfigV1Alpha1)
	if !ok {
		t.Fatalf("the document is a %T", config.Documents()[0])
	}
	if warnings, err := rule.Validate(nil); err != nil || len(warnings) > 0 {
		t.Errorf("Talos rejects the rule: %v %q", err, warnings)
	}
	want := [][2]uint16{{constants.EtcdClientPort, constants.EtcdClientPort}}
	if rule.Protocol() != nethelpers.ProtocolTCP || !slices.Equal(rule.PortRanges(), want) {
		t.Errorf("the rule opens %v %v, want etcd's client port alone", rule.Protocol(), rule.PortRanges())
	}
}
