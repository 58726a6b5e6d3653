//go:build deploy

package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/chromedp/chromedp"
)

// recoversFromAnInterruptedLoad opens the page through a proxy that acts like an instance that is
// killed at the request for one file.
func recoversFromAnInterruptedLoad(b *browser, job *process) {
	b.expectFailedRequests()
	target, err := url.Parse(job.url)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, lost := range []string{"graph.js", "page.css"} {
		var killed, restarted atomic.Bool
		forward := httputil.NewSingleHostReverseProxy(target)
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, lost) {
				killed.Store(true)
			}
			if killed.Load() && !restarted.Load() {
				panic(http.ErrAbortHandler)
			}
			forward.ServeHTTP(w, r)
		}))
		b.t.Cleanup(proxy.Close)
		b.visit(proxy.URL + "/")
		if strings.HasSuffix(lost, ".js") { // the scripts may have outrun a style sheet
			b.await(texts("#verdict"), "^Loading")
		}
		b.awaitReload(func() { restarted.Store(true) })
		b.await(texts("h1")+` + " " + getComputedStyle(`+element("main")+").display", "^orders grid$")
		b.is(texts("#verdict")+`.includes("Loading")`, "false")
	}
}

// awaitReload calls cause, and waits until the page has loaded again.
func (b *browser) awaitReload(cause func()) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if _, err := chromedp.RunResponse(ctx,
		chromedp.Func(func(context.Context, *chromedp.Target) error { cause(); return nil })); err != nil {
		b.t.Fatalf("the page has not reloaded itself: %v", err)
	}
}
