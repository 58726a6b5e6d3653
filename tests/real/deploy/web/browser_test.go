//go:build deploy

package web

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/tests/tools"
)

// patience bounds each wait for a condition.
const patience = time.Minute

// emptyIcon keeps a browser from asking for /favicon.ico.
const emptyIcon = "data:,"

// browser is a Chromium with one page. It fails the test if the page logs an error or requests a URL
// outside its own.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu       sync.Mutex // guards the fields below
	problems []string
	// base is the URL of the page, and requests counts what the page has requested.
	base     string
	requests int
	// offline is true once the test has made requests fail on purpose.
	offline bool
}

func open(t *testing.T, url string) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(tools.Path(t, "chromium")),
		chromedp.DisableGPU, chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.StartTimeout(patience))
	ctx, endProcess := chromedp.NewExecAllocator(context.Background(), options...)
	b := &browser{t: t}
	ctx, closeTab := chromedp.NewContext(ctx, chromedp.WithListener(b.observe),
		chromedp.WithErrorf(func(string, ...any) {})) // events of newer browsers
	b.ctx = ctx
	t.Cleanup(func() {
		closeTab()
		endProcess()
		b.verify()
	})
	b.resize(1440, 900)
	b.scheme("light")
	b.visit(url)
	return b
}

// subtest runs f as a subtest, to which the browser reports meanwhile.
func (b *browser) subtest(name string, f func()) {
	parent := b.t
	defer func() { b.t = parent }()
	parent.Run(name, func(t *testing.T) {
		b.t = t
		f()
	})
}

func (b *browser) visit(url string) {
	b.t.Helper()
	b.run(chromedp.Navigate("about:blank"))
	b.mu.Lock()
	b.base = url
	b.mu.Unlock()
	b.run(chromedp.Navigate(url))
}

func (b *browser) observe(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		b.problems = append(b.problems, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	case *runtime.EventConsoleAPICalled:
		b.problems = append(b.problems, "a call of console."+e.Type.String())
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError && (!b.offline || e.Entry.Source != log.EntrySourceNetwork) {
			b.problems = append(b.problems, e.Entry.Text+" "+e.Entry.URL)
		}
	case *network.EventRequestWillBeSent:
		b.requests++
		url := e.Request.URL
		if !strings.HasPrefix(url, b.base) && url != emptyIcon || strings.Contains(url, token) {
			b.problems = append(b.problems, "a request of "+url)
		}
	}
}

func (b *browser) expectFailedRequests() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.offline = true
}

func (b *browser) verify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.problems {
		b.t.Errorf("the browser saw %s", p)
	}
	if b.requests == 0 {
		b.t.Error("no request was observed")
	}
}

func (b *browser) run[T any](action chromedp.Action[T]) T {
	b.t.Helper()
	result, err := chromedp.Run(b.ctx, action)
	if err != nil {
		b.t.Fatal(err)
	}
	return result
}

// call sends a command of the DevTools protocol to the page.
func (b *browser) call[P, R any](command cdp.Command[P, R], parameters P) {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, command, parameters); err != nil {
		b.t.Fatal(err)
	}
}

// eval returns the value of a JavaScript expression as a string.
func (b *browser) eval(expression string) string {
	b.t.Helper()
	return b.run(chromedp.Evaluate[string]("String(" + expression + ")"))
}

// await waits until the value of an expression matches a regular expression.
func (b *browser) await(expression, pattern string) {
	b.t.Helper()
	want := regexp.MustCompile(pattern)
	err := programs.Wait{Patience: patience}.Poll(func() error {
		if got := b.eval(expression); !want.MatchString(got) {
			return fmt.Errorf("%s is %q, want a match of %s", expression, got, pattern)
		}
		return nil
	})
	if err != nil {
		b.t.Fatalf("%v; the page says:\n%s", err, b.eval("document.body.innerText"))
	}
}

// is checks the present value of an expression.
func (b *browser) is(expression, want string) {
	b.t.Helper()
	if got := b.eval(expression); got != want {
		b.t.Errorf("%s is %q, want %q", expression, got, want)
	}
}

// awaitRefresh waits until the page has shown two more statuses.
func (b *browser) awaitRefresh() {
	b.t.Helper()
	b.eval(`(performance.clearResourceTimings(), 0)`)
	b.await(`performance.getEntriesByType("resource").filter((r) => r.name.endsWith("/job")).length >= 2`, "true")
}

// tabTo presses Tab until the focus is on an element that matches a selector.
func (b *browser) tabTo(selector string) {
	b.t.Helper()
	for range 80 {
		if b.eval("document.activeElement.matches("+quote(selector)+")") == "true" {
			return
		}
		b.press(kb.Tab)
	}
	b.t.Fatalf("the Tab key does not reach %s", selector)
}

func (b *browser) press(keys string) {
	b.t.Helper()
	b.run(chromedp.KeyEvent(keys))
}

// submit enters a text into the focused field, and presses Enter.
func (b *browser) submit(text string) {
	b.t.Helper()
	b.call(input.InsertText, input.InsertTextParams{Text: text})
	b.press(kb.Enter)
}

func (b *browser) resize(width, height int64) {
	b.t.Helper()
	b.run(chromedp.EmulateViewport(width, height))
}

func (b *browser) scheme(name string) {
	b.t.Helper()
	b.call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}},
	})
}

// inspect checks the contrast of all text in both colour schemes, and takes the screenshots.
func (b *browser) inspect(name string) {
	b.t.Helper()
	contrast, err := os.ReadFile(testrun.File("tests/real/deploy/web/testdata/contrast.js"))
	if err != nil {
		b.t.Fatal(err)
	}
	for _, scheme := range []string{"dark", "light"} {
		b.scheme(scheme)
		if faint := b.eval(fmt.Sprintf("(%s)(%q)", contrast, scheme)); faint != "" {
			b.t.Errorf("%s, %s: %s", name, scheme, faint)
		}
		b.screenshot(name + "-" + scheme)
	}
}

func (b *browser) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("SCREENSHOTS")
	if dir == "" {
		return
	}
	png := b.run(chromedp.FullScreenshot(100))
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600); err != nil {
		b.t.Fatal(err)
	}
}

func quote(s string) string {
	text, _ := json.Marshal(s)
	return string(text)
}

// The following functions return expressions.

func element(selector string) string { return "document.querySelector(" + quote(selector) + ")" }

func number(selector string) string {
	return "document.querySelectorAll(" + quote(selector) + ").length"
}

// texts joins the text of all elements that match with bars.
func texts(selector string) string {
	return "[...document.querySelectorAll(" + quote(selector) + `)].map((e) => e.textContent).join("|")`
}

func node(id string) string { return `[data-node="` + id + `"]` }
