package serve

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

func TestRequests(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 10}, row{ID: "a/b", N: 9}, row{ID: "..", N: 2}))
	next := in.expect("/v?n.gt=2&limit=1", 200, `"rows":[{"id":"a/b","n":9}]`).Next
	for _, c := range []struct {
		target string
		status int
		part   string
	}{
		{"", 200, `"indexes":[["n"]],"state":"ready"`},
		{"/alias/a", 200, `"row":{"id":"a","n":10}`},
		{"/v/a%2Fb", 200, `"n":9`},
		{"/v/..", 200, `"n":2`},
		{"/v/none", 200, `"row":null`},
		{`/v {"keys": [ ["a"], "x", null ] }`, 200, `"rows":[{"id":"a","n":10},null,null]`},
		{"/v?n.gt=2&page=" + next, 200, `"rows":[{"id":"a","n":10}]}`},
		{"/v?id.prefix=a&order=desc", 200, `"rows":[{"id":"a/b","n":9},{"id":"a","n":10}]}`},
		{"/v/a?min_checkpoint=9&epoch=former", 200, `"checkpoint":1`},
		{"/v/a?min_checkpoint=9&timeout=1ms", 503, "has not reached checkpoint 9"},
		{"/alis", 404, "did you mean alias"},
		{"/v/a/b", 400, "%2F"},
		{"/v/a?n=1", 400, "no parameter"},
		{"/v/a {}", 400, "read-only"},
		{"/v?m=1", 400, "has no column"},
		{"/v?n=ten", 400, "expected a number"},
		{"/v?n.prefix=1", 400, "no string"},
		{"/v?n=1&n=2", 400, "repeated"},
		{"/v?n=%zz", 400, "malformed"},
		{"/v?limit=1001", 400, "from 1 to 1000"},
		{"/v?order=n", 400, "asc or desc"},
		{"/v?timeout=5", 400, "500ms"},
		{"/v?page=x", 400, "no token"},
		{"/v?page=" + next, 400, "first page"},
		{"/v?after=orders:1", 400, "TOPIC:PARTITION:OFFSET"},
		{"/v?after=other:0:1", 400, "reads orders, clicks"},
		{`/v {"keys":[{"id":"a"}]}`, 400, "expected a plain value"},
		{`/v {"key":[]}`, 400, "expected a body"},
		{`/v {"keys":["a",[]]}`, 400, "keys[1]"},
		{`/v {"keys":[1` + strings.Repeat(",1", maxKeys) + `]}`, 413, "1000 keys"},
		{"/v " + strings.Repeat(" ", maxBodyBytes+1), 413, "1 MiB"},
	} {
		in.expect(c.target, c.status, c.part)
	}
}

func FuzzRequest(f *testing.F) {
	j := newJob(f)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}, row{ID: "b", N: 2}))
	f.Add("v/\xff\x00", "after=in:0:0", "")
	f.Add("v", "n.gte=-1e999999999999999&n.lt=NaN&id.prefix=%ff&order=desc", "")
	f.Add("v", "page="+in.expect("/v?limit=1", 200, "").Next, "")
	f.Add("v", "", `{"keys":[[{"a":1}],true,"\ud800"]}`)
	f.Fuzz(func(t *testing.T, path, query, body string) {
		r, w := httptest.NewRequest(http.MethodGet, root, strings.NewReader(body)), httptest.NewRecorder()
		r.URL.Path, r.URL.RawQuery = root+"/"+path, "timeout=0&"+query
		if body != "" {
			r.Method = http.MethodPost
		}
		in.ServeHTTP(w, r)
		if !json.Valid(w.Body.Bytes()) || strings.HasPrefix(w.Body.String(), `{"reason":"unavailable"`) {
			t.Fatalf("status %d: %s", w.Code, w.Body)
		}
	})
}

func TestAnUndeclaredViewLoadsAtItsFirstRead(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.known.Store(j.commit(row{ID: "a", N: 1}))
	in.expect("", 200, `"state":"idle"`)
	if files, _ := os.ReadDir(in.dir); len(files) > 0 || in.mu.memory != nil {
		t.Error("the view has started")
	}
	in.expect("/v/a?timeout=1m", 200, `"n":1`)
}

func TestAReadWaitsForASettledCheckpoint(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	first := j.commit(row{ID: "a", N: 1})
	in.reach(first)
	in.expect("/v/a?after=orders:0:1&timeout=0", 503, "the record orders:0:1")
	in.expect("/v/a?after=orders:1:0&timeout=0", 503, "orders:1:0, whose partition the job does not know")
	in.expect("/v/a?after=clicks:0:0", 200, `"incomplete":"a window"`)

	unsettled := j.commit()
	unsettled.Written.Settled = first.LastSettled()
	in.reach(unsettled)
	in.expect("/v/a?after=orders:0:1&timeout=1ms", 200, "unfinished work")

	var readers sync.WaitGroup
	refused := make(chan string, mostHeld+1)
	for range mostHeld + 1 {
		readers.Go(func() {
			_, text := in.call("/v/a?after=in:0:1&timeout=1m")
			if strings.Contains(text, `"reason":"busy"`) {
				refused <- text
			} else if !strings.Contains(text, `"n":2`) || strings.Contains(text, "incomplete") {
				t.Errorf("a read after the write gives %s", text)
			}
		})
	}
	j.kafka.Until("all reads wait", func(context.Context) error {
		if len(refused) == 0 {
			return errors.New("some do not")
		}
		return nil
	})
	in.expect("/v/a?min_checkpoint=3", 503, `"reason":"busy"`)
	in.expect("/v/a", 200, `"n":1`)
	in.known.Store(j.commit(row{ID: "a", N: 2}))
	readers.Wait()
	if len(refused) != 1 {
		t.Errorf("%d reads were refused, want only the one beyond the limit", len(refused))
	}
}

func TestTheViewOfAnIdleJobStaysYoung(t *testing.T) {
	j := newJob(t)
	in, m := j.instance(), j.commit()
	m.Created = m.Created.Add(-time.Hour)
	if age := in.reach(m).Age; age < time.Hour.Milliseconds() {
		t.Errorf("the age is %d ms", age)
	}
	in.idle.Store(true)
	j.kafka.Until("the age falls", func(context.Context) error {
		if in.reach(m).Age >= time.Hour.Milliseconds() {
			return errors.New("it is still an hour")
		}
		return nil
	})
}

func TestMixedRowsAreNeverServed(t *testing.T) {
	j := newJob(t)
	for _, mix := range []func(*checkpoint.Manifest){
		func(m *checkpoint.Manifest) { m.Plan = `{"backfill":{"sinks":[{"name":"out"}]}}` },
		func(m *checkpoint.Manifest) {
			m.Repair = &checkpoint.Repair{Phase: checkpoint.Correcting, Outputs: []checkpoint.Correction{{Topic: j.topic}}}
		},
	} {
		running, started := j.instance(), j.instance()
		running.reach(j.commit(row{ID: "a", N: 1}, row{ID: "b", N: 1}))
		half := j.commit(row{ID: "a", N: 2})
		mix(half)
		for _, in := range []*instance{running, started} {
			in.known.Store(half)
			in.eventually("/v?min_checkpoint=99&timeout=0", "rewriting its rows")
		}
		running.expect("/v/a", 200, `"n":1`)
		started.expect("/v/a?timeout=0", 503, `"reason":"loading"`)

		whole := j.commit(row{ID: "b", N: 2})
		for _, in := range []*instance{running, started} {
			wantRows(t, in.reach(whole).Rows, row{ID: "a", N: 2}, row{ID: "b", N: 2})
		}
	}
}
