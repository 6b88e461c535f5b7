// Package browser runs the console, and drives Chromium on its pages as a person does.
//
// Tests that use it are skipped where chromium or npm is missing; with QUORATE_BROWSER=require they
// fail. QUORATE_SCREENSHOTS names a folder for pictures of the pages.
package browser

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/proto"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/process"
)

// limit bounds all that one test does with a browser, and patience one wait.
const limit, patience = 15 * time.Minute, 3 * time.Minute

// Tab is a browser with one tab. Its methods fail the test.
type Tab struct {
	t    *testing.T
	page *rod.Page
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs a program until the test ends, and waits until it has printed an address.
func start(t testing.TB, address *regexp.Regexp, program string, args ...string) (p *process.Process, latest func() string) {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	p, err := process.Start(log, program, args...)
	must(t, err)
	printed := func() string { text, _ := os.ReadFile(log); return string(text) }
	t.Cleanup(func() {
		if p.Alive() == nil {
			must(t, p.Stop(syscall.SIGTERM))
		}
		if strings.Contains(printed(), "panic") {
			t.Error(printed())
		}
	})
	must(t, cluster.Until(t.Context(), program+" to listen", func(context.Context) error {
		if !address.MatchString(printed()) {
			return fmt.Errorf("it says %q", printed())
		}
		return nil
	}))
	return p, func() string {
		all := address.FindAllString(printed(), -1)
		return strings.TrimSpace(all[len(all)-1])
	}
}

// Open starts a browser that reaches nothing but loopback.
func Open(t *testing.T) *Tab {
	t.Helper()
	for _, program := range []string{"chromium", "npm"} {
		if _, err := exec.LookPath(program); err != nil && os.Getenv("QUORATE_BROWSER") == "require" {
			t.Fatal(err)
		} else if err != nil {
			t.Skip(err)
		}
	}
	// Not the test's own folder: the browser's helpers write there for a moment after it has ended.
	profile, err := os.MkdirTemp("", "quorate-browser-")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(profile) })
	args := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
		"--hide-scrollbars", "--remote-debugging-port=0", "--user-data-dir=" + profile,
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // it does not start as root with one
	}
	_, address := start(t, regexp.MustCompile(`ws://\S+\n`), "chromium", append(args, "about:blank")...)
	browser := rod.New().Context(t.Context()).Timeout(limit).NoDefaultDevice().ControlURL(address())
	must(t, browser.Connect())
	page, err := browser.Page(proto.TargetCreateTarget{})
	must(t, err)
	tab := &Tab{t, page}
	tab.emulate(desk)
	return tab
}

// Go loads a page.
func (b *Tab) Go(url string) {
	b.t.Helper()
	b.loads(func() { must(b.t, b.page.Navigate(url)) })
}

// loads does something that leads to another page, and waits for that.
func (b *Tab) loads(act func()) {
	b.t.Helper()
	b.Eval(`window.left = true`)
	act()
	b.Until(`!window.left && document.readyState == "complete"`)
}

// Try evaluates an expression. It fails while a page is being left.
func (b *Tab) Try(expression string) (string, error) {
	got, err := proto.RuntimeEvaluate{Expression: expression, AwaitPromise: true, ReturnByValue: true}.Call(b.page)
	if err != nil {
		return "", err
	}
	if e := got.ExceptionDetails; e != nil {
		return "", errors.New(e.Exception.Description)
	}
	return got.Result.Value.Str(), nil
}

// Eval returns the value of an expression as text.
func (b *Tab) Eval(expression string) string {
	b.t.Helper()
	value, err := b.Try(expression)
	must(b.t, err)
	return value
}

// Until waits until an expression is true.
func (b *Tab) Until(expression string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	if err := cluster.Until(ctx, expression, func(context.Context) error {
		if value, err := b.Try(expression); value != "true" {
			return cmp.Or(err, errors.New(value))
		}
		return nil
	}); err != nil {
		b.t.Fatalf("%v\n%s", err, b.Eval("document.body.innerText"))
	}
}

// Reads waits until the page shows each of the texts, with any white space as one blank.
func (b *Tab) Reads(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.Until(fmt.Sprintf(`document.readyState == "complete" && document.body.innerText.replace(/\s+/g, " ").includes(%q)`, text))
	}
}

// Press presses keys.
func (b *Tab) Press(keys ...input.Key) {
	b.t.Helper()
	must(b.t, b.page.Keyboard.Type(keys...))
}

// Type types a text where the focus is.
func (b *Tab) Type(text string) {
	b.t.Helper()
	b.Press([]input.Key(text)...)
}

// Leave presses a key that leads to another page.
func (b *Tab) Leave(key input.Key) {
	b.t.Helper()
	b.loads(func() { b.Press(key) })
}

// TabTo presses Tab until the focus is on a control whose label begins with a text.
func (b *Tab) TabTo(label string) {
	b.t.Helper()
	for range 60 {
		if strings.HasPrefix(b.Eval(`(e => e.tabIndex < 0 ? "" : (e.labels?.[0] ?? e).textContent.trim())(document.activeElement)`), label) {
			return
		}
		b.Press(input.Tab)
	}
	b.t.Fatalf("the keyboard does not reach %q:\n%s", label, b.Eval("document.body.innerText"))
}

// Enter follows a link or sends a form, by keyboard.
func (b *Tab) Enter(label string) {
	b.t.Helper()
	b.TabTo(label)
	b.Leave(input.Enter)
}

// Click does the same with the mouse.
func (b *Tab) Click(label string) {
	b.t.Helper()
	var at proto.Point
	must(b.t, json.Unmarshal([]byte(b.Eval(fmt.Sprintf(`{
		const e = [...document.querySelectorAll("main a, main button, #notice a")].find(e => e.textContent.startsWith(%q));
		e.scrollIntoView();
		const box = e.getClientRects()[0];
		JSON.stringify({x: box.x + box.width / 2, y: box.y + box.height / 2});
	}`, label))), &at))
	must(b.t, b.page.Mouse.MoveTo(at))
	b.loads(func() { must(b.t, b.page.Mouse.Click(proto.InputMouseButtonLeft, 1)) })
}

// Script turns the pages' own script on or off.
func (b *Tab) Script(on bool) {
	b.t.Helper()
	must(b.t, proto.EmulationSetScriptExecutionDisabled{Value: !on}.Call(b.page))
}
