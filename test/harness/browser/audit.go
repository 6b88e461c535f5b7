package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/go-rod/rod/lib/proto"

	"github.com/quorate/quorate/test/harness/product"
)

// display is how somebody looks at a page.
type display struct {
	suffix, scheme string
	width          int
}

var (
	desk  = display{"", "light", 1200}
	phone = display{"-phone", "dark", 360}
)

func (b *Tab) emulate(d display) {
	b.t.Helper()
	must(b.t, b.page.SetViewport(&proto.EmulationSetDeviceMetricsOverride{Width: d.width, Height: 800, DeviceScaleFactor: 1}))
	must(b.t, proto.EmulationSetEmulatedMedia{Features: []*proto.EmulationMediaFeature{{Name: "prefers-color-scheme", Value: d.scheme}}}.Call(b.page))
}

// overflows reports whether anything sticks out sideways. The length of a time depends on today's date,
// so the script measures the page with the longest form of each time, and then restores the text.
const overflows = `(() => {
	const texts = [...document.querySelectorAll("time, time small")].map(e => [e.firstChild, e.firstChild.data]);
	for (const [node, text] of texts) {
		node.data = text.replace(/^(\d+ \w+ )?\d\d:\d\d$/, "28 May 2030 20:00").replace(/.* ago/, "40 h 40 min ago");
	}
	const found = [...document.querySelectorAll("html, dialog, time")].some(e => e.scrollWidth > e.clientWidth);
	for (const [node, text] of texts) {
		node.data = text;
	}
	return found;
})()`

// Audit holds the page to the accessibility rules of axe-core, dark on a phone and light on a desk.
// Nothing may stick out sideways. name is that of its screenshots.
func (b *Tab) Audit(name string) {
	b.t.Helper()
	script, err := axe()
	must(b.t, err)
	b.Eval(string(script) + ";0")
	for _, d := range []display{phone, desk} {
		b.emulate(d)
		if found := b.Eval(`axe.run({preload: false, resultTypes: ["violations"]}).then(r => r.violations.map(v => v.id + ": " + v.nodes[0].html + "\n" + v.nodes[0].failureSummary).join("\n"))`); found != "" {
			b.t.Errorf("%s%s: %s", name, d.suffix, found)
		}
		if b.Eval(overflows) != "false" {
			b.t.Errorf("%s is wider than %d px", name, d.width)
		}
		if folder := os.Getenv("QUORATE_SCREENSHOTS"); folder != "" {
			picture, err := b.page.Screenshot(true, nil)
			must(b.t, err)
			must(b.t, os.WriteFile(filepath.Join(folder, name+d.suffix+".png"), picture, 0o644))
		}
	}
}

const axePackage = "axe-core@4.14.2"

// axe returns the script of axe-core, which is fetched into bin once.
var axe = sync.OnceValues(func() ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	root, err := product.Root(ctx)
	if err != nil {
		return nil, err
	}
	kept := filepath.Join(root, "bin", axePackage+".js")
	if script, err := os.ReadFile(kept); err == nil {
		return script, nil
	}
	folder, err := os.MkdirTemp(filepath.Dir(kept), "axe-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	if said, err := exec.CommandContext(ctx, "npm", "install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", axePackage).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("fetch %s: %w: %s", axePackage, err, said)
	}
	if err := os.Rename(filepath.Join(folder, "node_modules", "axe-core", "axe.min.js"), kept); err != nil {
		return nil, err
	}
	return os.ReadFile(kept)
})
