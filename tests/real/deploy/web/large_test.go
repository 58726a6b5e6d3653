//go:build deploy

package web

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// largeJob has 1,000 partitions, edges that skip layers, and markup in all its messages.
type largeJob struct {
	started time.Time
	asked   atomic.Int64
}

func (j *largeJob) Brief() jobstatus.Status { return j.Status() }

func (j *largeJob) Own() jobstatus.Status { return j.Status() }

func (j *largeJob) Status() jobstatus.Status {
	s := jobstatus.Status{
		Identity: jobstatus.Identity{Job: "large", Instance: hostileKey}, State: jobstatus.Running, Started: j.started,
		Graph:    &jobstatus.Graph{},
		Warnings: []string{hostileShop},
		Services: []jobstatus.Service{{Operator: "d", Outages: []jobstatus.Outage{{Instance: "a", Error: hostileError}}}},
		Incidents: jobstatus.Incidents{
			Failures: []jobstatus.Failure{{Time: j.started, Attempt: 1, Cause: jobstatus.CauseOperator, Error: hostileKey}},
		},
	}
	asked := j.asked.Add(1)
	for p := range int64(1000) {
		s.Sources = append(s.Sources, jobstatus.SourcePartition{
			Source: "a", Topic: "in", Partition: int32(p), HighWatermark: p*p%977 + asked,
		})
	}
	s.Sources[617].HighWatermark = 5000
	for i, id := range "abcdefgh" {
		n := jobstatus.GraphNode{
			ID: string(id), Name: fmt.Sprintf("%c_with_a_rather_long_name", id), Kind: jobstatus.OperatorNode,
			Verb: "deduplicate",
		}
		if i < 2 {
			n.Kind, n.Verb = jobstatus.SourceNode, ""
		}
		s.Graph.Nodes = append(s.Graph.Nodes, n)
	}
	for _, e := range []string{"ac", "cd", "bd", "de", "ae", "cf", "eg", "fg", "ag", "dh"} {
		s.Graph.Edges = append(s.Graph.Edges, jobstatus.GraphEdge{From: e[:1], To: e[1:], Kind: jobstatus.RecordEdge})
	}
	return s
}

// Savepoints implements admin.SavepointLister.
func (j *largeJob) Savepoints(context.Context) ([]admin.Savepoint, error) {
	return []admin.Savepoint{{Name: hostileShop, Checkpoint: 7, Created: j.started, Bytes: 2048, Scheduled: true}}, nil
}

// noViews is the admin.ViewServer of a job without views.
type noViews struct{}

func (noViews) ServeHTTP(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"views":[]}`) }
func (noViews) Interrupt()                                       {}
func (noViews) Stats() []admin.ViewStats                         { return nil }

// behindPrefix serves a job through a proxy that strips a path prefix, and returns the page's URL.
func behindPrefix(t *testing.T, job *largeJob) string {
	server, err := admin.Listen(t.Context(), admin.Options{
		Listen: "127.0.0.1:0", Job: job, Savepoints: job, Views: noViews{}, Metrics: admin.NewMetrics(),
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- server.Run(ctx) }()
	const prefix = "/api/v1/namespaces/shop/pods/weir-0/proxy"
	proxy := httptest.NewServer(http.StripPrefix(prefix,
		httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Addr()})))
	t.Cleanup(func() {
		proxy.Close()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return proxy.URL + prefix + "/"
}

func TestLargeJobBehindAPathPrefix(t *testing.T) {
	t.Parallel()
	b := open(t, behindPrefix(t, &largeJob{started: time.Now()}))
	literal := regexp.QuoteMeta
	b.await(texts("#verdict"), literal(hostileError))
	b.is(texts("#error-list .data"), hostileError+"|"+hostileKey+"|"+hostileShop)
	b.await(texts("#savepoint-table td"), "^"+literal(hostileShop)+`\|.*\|scheduled\|7\|2\.0 KiB$`)
	b.is(`window.hacked + " " + `+number("body script, main img, #verdict svg"), "undefined 0")
	b.await(texts(".node .name"), `a_with…her_long_name`)
	b.is(overlappingNodes, "0")
	b.is(unlabelled, "0")
	b.inspect("large")

	b.is(number("#lag-table tbody tr")+` + " " + `+number(".lag rect"), "50 100")
	b.await(texts("#lag-table tbody tr:first-child td"), `^a\|617\|5,000\|`)
	b.tabTo("#lag-table")
	b.eval("(" + element("#lag-table") + ".scrollTop = 300, scrollTo(0, 200))")
	b.awaitRefresh()
	b.is(`[document.activeElement.id, document.activeElement.scrollTop, scrollY, `+
		`getComputedStyle(document.activeElement).outlineWidth]`,
		"lag-table,300,200,2px")
	b.tabTo("#lag-filter")
	b.press("999")
	b.await(texts("#lag-table td:nth-child(2)"), "^999$")
}

const overlappingNodes = `[...document.querySelectorAll(".node .box")].map((n) => n.getBoundingClientRect())
	.flatMap((a, i, all) => all.slice(0, i).filter((b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom)).length`

const unlabelled = `[...document.querySelectorAll("input, select, [tabindex]")].filter((e) => !e.labels?.length ` +
	`&& !e.ariaLabel).length`
