package serve

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
	"github.com/weirstream/weir/record"
)

// client keeps a copy of a view from server-sent events.
type client struct {
	t          *testing.T
	filter, id string
	body       io.ReadCloser
	lines      *bufio.Reader
	rows       map[string]row
	checkpoint record.CheckpointID
	resets     []string
}

func newClient(t *testing.T, filter string) *client {
	c := &client{t: t, filter: filter, body: http.NoBody}
	t.Cleanup(func() { c.body.Close() })
	return c
}

func (c *client) connect(in *instance) {
	c.body.Close()
	r, _ := http.NewRequest(http.MethodGet, in.url+"/v?"+c.filter, nil)
	r.Header.Set("Accept", viewhttp.EventStream)
	r.Header.Set("Last-Event-ID", c.id)
	response, err := (&http.Client{Timeout: 2 * time.Minute}).Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { response.Body.Close() })
	c.body, c.lines = response.Body, bufio.NewReader(response.Body)
}

// reach returns the copy at checkpoint n.
func (c *client) reach(n record.CheckpointID) []row {
	for event := ""; c.checkpoint < n; {
		line, err := c.lines.ReadString('\n')
		if err != nil {
			c.t.Fatalf("the stream ends at checkpoint %d: %v", c.checkpoint, err)
		}
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); name {
		case "event":
			event = value
		case "id":
			c.id = value
		case "data":
			c.apply(event, value)
		}
	}
	return sorted(c.rows)
}

func (c *client) apply(event, text string) {
	var data struct {
		Checkpoint record.CheckpointID
		Reason     string
		Changes    []struct {
			Key []string
			Row *row
		}
	}
	if err := json.Unmarshal([]byte(text), &data); err != nil {
		c.t.Fatal(err)
	}
	switch event {
	case "reset":
		c.rows, c.resets = map[string]row{}, append(c.resets, data.Reason)
	case "checkpoint":
		c.checkpoint = data.Checkpoint
	}
	for _, change := range data.Changes {
		delete(c.rows, change.Key[0])
		if change.Row != nil {
			c.rows[change.Key[0]] = *change.Row
		}
	}
}

func (c *client) wantResets(want ...string) {
	c.t.Helper()
	if !slices.Equal(c.resets, want) {
		c.t.Errorf("got the resets %q, want %q", c.resets, want)
	}
}

func sorted(rows map[string]row) []row {
	return slices.SortedFunc(maps.Values(rows), func(a, b row) int { return strings.Compare(a.ID, b.ID) })
}

// Each checkpoint reaches only one instance, and the topic is always a transaction ahead of it.
func TestAClientResumesOnInstancesThatSkipCheckpoints(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	j := newJob(t)
	instances, pending := []*instance{j.instance(), j.instance(), j.instance()}, j.commit()
	for _, in := range instances {
		in.reach(pending)
	}

	c, model := newClient(t, "n.gte=3"), map[string]row{}
	var connected *instance
	for range 80 {
		m, want := pending, sorted(model)
		j.txn.Begin().Write(j.topic, row{ID: "aborted", N: 5}.record()).Abort()
		var changes []row
		for range random.IntN(8) {
			r := row{ID: fmt.Sprint(6 + random.IntN(8)), N: random.IntN(7) - 1}
			changes, model[r.ID] = append(changes, r), r
		}
		maps.DeleteFunc(model, func(_ string, r row) bool { return r.N == deleted })
		pending = j.commit(changes...)

		in := instances[random.IntN(len(instances))]
		wantRows(t, in.reach(m).Rows, want...)
		if in != connected {
			c.connect(in)
			connected = in
		}
		wantRows(t, c.reach(m.Checkpoint), slices.DeleteFunc(want, func(r row) bool { return r.N < 3 })...)
	}
	c.wantResets("start")

	c.filter = ""
	connected.reach(pending)
	c.connect(connected)
	wantRows(t, c.reach(pending.Checkpoint), sorted(model)...)
	c.wantResets("start", "changed")
}

func TestASmallViewKeepsManyChangesOnlyForAnOpenStream(t *testing.T) {
	j := newJob(t)
	in := j.instance(func(o *Options) { o.CacheBytes = 64 << 20 })
	in.reach(j.commit(row{ID: "a"}))
	// churn commits 4 MB of changes to a view of 10 kB.
	churn := func() row {
		var rows []row
		for n := range 200 {
			rows = append(rows, row{ID: "a", N: n, Pad: strings.Repeat("x", 10_000)})
		}
		in.reach(j.commit(rows...))
		return rows[len(rows)-1]
	}

	c := newClient(t, "")
	c.connect(in)
	c.reach(j.last)
	last := churn()
	wantRows(t, c.reach(j.last), last)
	c.wantResets("start")

	c.body.Close()
	if err := in.streams.Acquire(t.Context(), in.maxStreams); err != nil { // waits for the handler
		t.Fatal(err)
	}
	in.streams.Release(in.maxStreams)
	churn()
	c.connect(in)
	wantRows(t, c.reach(j.last), last)
	c.wantResets("start", "expired")
}

func TestASlowClientStartsAgainAndDelaysNobody(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	if page := in.reach(j.commit(wideRows(80, 1)...)); len(page.Rows) != maxReplyBytes/100_000+1 || page.Next == "" {
		t.Errorf("a page has %d rows of 100 kB", len(page.Rows))
	}
	slow, stuck := newClient(t, ""), newClient(t, "")
	slow.connect(in)
	stuck.connect(in)

	in.reach(j.commit(wideRows(80, deleted)[1:]...))
	wantRows(t, slow.reach(1), wideRows(80, 1)...)
	wantRows(t, slow.reach(2), wideRows(1, 1)...)
	slow.wantResets("start", "expired")

	in.Interrupt()
	in.expect("/v/a?min_checkpoint=9&timeout=1m", 503, "stopping")
	if err := in.streams.Acquire(t.Context(), in.maxStreams); err != nil { // waits for both handlers
		t.Fatal(err)
	}
}
