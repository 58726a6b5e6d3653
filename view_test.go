package weir_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/tests/ports"
)

// viewedOrder is a row of testdata/views.sql.
type viewedOrder struct {
	ID     string
	N      int64
	Total  json.Number
	Placed time.Time
}

// A float64 holds neither of these.
const bigNumber, bigTotal = 9007199254740993, "12345678901234567890.10"

// viewedJob is a playground with testdata/views.sql.
type viewedJob struct {
	url    string
	kafka  *kgo.Client
	latest *weir.View[viewedOrder]
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func startViewedJob(t *testing.T) viewedJob {
	_, brokerPort, _ := strings.Cut(ports.Free(t), ":")
	_, webPort, _ := strings.Cut(ports.Free(t), ":")
	kafka, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:"+brokerPort), kgo.DefaultProduceTopic("orders"))
	must(t, err)
	t.Cleanup(kafka.Close)
	running, ended := context.WithCancel(context.Background())
	t.Cleanup(func() { <-running.Done() })
	go func() {
		defer ended()
		args := []string{"playground", "testdata/views.sql", "-q", "--rate=0", "--port", brokerPort, "--web-port", webPort}
		equal(t, weir.Run(t.Context(), args, io.Discard, t.Output()), 0)
	}()

	url := "http://127.0.0.1:" + webPort
	for running.Err() == nil {
		if response, err := http.Get(url); err == nil {
			response.Body.Close()
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	must(t, running.Err())
	return viewedJob{url, kafka, weir.NewView[viewedOrder]("latest", weir.ViewOptions{URL: url})}
}

// write produces an order for each ID, and returns the waits for the last one.
func (j viewedJob) write(t *testing.T, n int64, ids ...any) []weir.ViewWait {
	var records []*kgo.Record
	for _, id := range ids {
		const format = `{"id":%q,"n":%d,"total":%s,"placed":"2026-01-31 09:00:00.123456","item":{"name":"tea"}}`
		records = append(records, kgo.SliceRecord(fmt.Appendf(nil, format, id, n, bigTotal)))
	}
	must(t, j.kafka.ProduceSync(t.Context(), records...).FirstErr())
	return []weir.ViewWait{weir.AfterOffset("orders", 0, records[len(ids)-1].Offset), weir.WaitAtMost(time.Minute)}
}

// Each part has rows with its own n.
func TestViewOfARunningJob(t *testing.T) {
	j := startViewedJob(t)
	t.Run("get", j.getsAnyKey)
	t.Run("pages and weir sql", j.readsAllRows)
	t.Run("follow", j.resumes)
	t.Run("OpenAPI", j.followsOpenAPI)
}

func (j viewedJob) getsAnyKey(t *testing.T) {
	ids := []any{"", ".", "..", "a/b", "%2F?#&", "é\n", "17"}
	waits := j.write(t, bigNumber, ids...)
	placed := time.Date(2026, 1, 31, 9, 0, 0, 123456000, time.UTC)
	for _, id := range ids {
		want := &viewedOrder{fmt.Sprint(id), bigNumber, bigTotal, placed}
		got, err := j.latest.Get(t.Context(), id, waits...)
		must(t, err)
		equal(t, got.Row, want)

		where := weir.Where{"id": id, "n": want.N, "total": want.Total, "placed": placed}
		page, err := j.latest.List(t.Context(), weir.ViewQuery{Where: where})
		must(t, err)
		equal(t, page.Rows, []*viewedOrder{want})
	}

	_, err := j.latest.Get(t.Context(), "a", weir.MinCheckpoint(1<<40), weir.WaitAtMost(time.Millisecond))
	if refusal, ok := errors.AsType[*weir.ViewError](err); !ok || refusal.Reason != "timeout" {
		t.Errorf("a wait for a distant checkpoint ends with %v", err)
	}
}

func (j viewedJob) readsAllRows(t *testing.T) {
	var ids, listed []any
	for i := range 2500 {
		ids = append(ids, fmt.Sprintf("o-%04d", i))
	}
	q := weir.ViewQuery{Where: weir.Where{"n": 1}, Limit: 1000}
	for page, err := range j.latest.Pages(t.Context(), q, j.write(t, 1, ids...)...) {
		must(t, err)
		for _, row := range page.Rows {
			listed = append(listed, row.ID)
		}
	}
	equal(t, listed, ids)

	for query, want := range map[string]string{
		"SELECT COUNT(*) c, SUM(total) s FROM latest WHERE n = 1": `{"c":2500,"s":30864197253086419725250.00}`,
		"SELECT l.item.name, placed FROM latest l LIMIT 1":        `{"name":"tea","placed":"2026-01-31 09:00:00.123456"}`,
		"SHOW VIEWS":      `{"name":"latest","kind":"view of the job"}`,
		"DESCRIBE latest": `"DECIMAL(30,2)"`,
	} {
		var out strings.Builder
		status := weir.Run(t.Context(), []string{"sql", query, "--address", j.url, "-ojsonl"}, &out, &out)
		if status != 0 || !strings.Contains(out.String(), want) {
			t.Errorf("%s ends with %d, want %s in:\n%s", query, status, want, &out)
		}
	}
}

func (j viewedJob) resumes(t *testing.T) {
	updateAfter := func(n int64, resume string) (first weir.ViewUpdate[viewedOrder]) {
		_, err := j.latest.Get(t.Context(), "followed", j.write(t, n, "followed")...)
		must(t, err)
		for first, err = range j.latest.Follow(t.Context(), weir.Where{"n": 2}, resume) {
			break
		}
		must(t, err)
		return first
	}

	added := updateAfter(2, "")
	equal(t, []any{added.Reset, len(added.Changes)}, []any{true, 1})
	left := updateAfter(3, added.Resume)
	equal(t, []any{left.Reset, left.Changes}, []any{false, []weir.ViewChange[viewedOrder]{{Key: []any{"followed"}}}})
}
