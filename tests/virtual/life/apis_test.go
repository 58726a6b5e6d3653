package life

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/tests/virtual"
)

// A job can look values up in a plain HTTP API, and send its results to one. That API applies each
// idempotency key once, so it must end with exactly the committed results, in the order of each key.

func TestLivesWithAPIs(t *testing.T) {
	counts := runTheme(t, "apis", 3, 1)
	if counts["applied rows"] == 0 || counts["repeated requests"] == 0 {
		t.Errorf("the API has not seen both rows and repetitions: %v", counts)
	}
}

var apiTheme = theme{
	job:       "instances={1|1|3} parallelism={1..3} {unaligned||}",
	always:    []string{"totals", "quoted", "sent", "shipped"},
	sometimes: []string{"rated"},
	menu:      slices.Concat(outages[:2], faults[:2], faults[:2], faults, edits[:1], edits[:1], traffic[:1]), length: 6,
}

const (
	// quotesTable gives the amount in its URL back, so a query has the same reference with and without it.
	quotesTable = "CREATE TABLE quotes (asked INT, price INT) WITH ('connector' = 'http', 'format' = 'json',\n" +
		"  'url' = '@api/quotes/{{asked}}');\n"
	joinQuotes = " JOIN quotes" + asOfNow + "ON asked = amount WHERE amount < @limit"

	oneByOne  = "'http.sink.writer.request.mode' = 'single'"
	inBatches = "'http.sink.request.batch.size' = '3'"
)

// apiSink returns the definition of an output with query.api.
func apiSink(name string) string {
	return fmt.Sprintf("CREATE TABLE %s (id INT, a BIGINT, b BIGINT) WITH ('connector' = 'http-async-sink',\n"+
		"  'url' = '@api/rows/%[1]s', 'format' = 'json', 'topic' = '%[1]s', 'key.fields' = 'id', %s);\n",
		name, queries[name].api)
}

type apiRow struct{ ID, A, B int }

// plainAPI serves quotesTable and each apiSink. It loses every ninth reply to a sink.
type plainAPI struct {
	url     string
	callees *callees
	mu      struct {
		sync.Mutex
		keys map[string]bool
		// rows has the applied rows of each output.
		rows              map[string][]apiRow
		requests, repeats int
	}
}

func newPlainAPI(t *testing.T, c *callees) *plainAPI {
	a := &plainAPI{callees: c}
	a.mu.keys, a.mu.rows = map[string]bool{}, map[string][]apiRow{}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /quotes/{amount}", a.quote)
	routes.HandleFunc("POST /rows/{output}", a.take)
	a.url = virtual.Serve(t, routes).URL
	return a
}

func (a *plainAPI) quote(w http.ResponseWriter, r *http.Request) {
	a.callees.calls.Add(1)
	amount, _ := strconv.Atoi(r.PathValue("amount")) // a wrong price shows in the results
	w.WriteHeader(a.callees.status())
	fmt.Fprintf(w, `{"price":%d}`, amount)
}

func (a *plainAPI) take(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var rows []apiRow
	if err != nil || json.Unmarshal([]byte("["+strings.Trim(string(body), "[]")+"]"), &rows) != nil {
		w.WriteHeader(http.StatusBadRequest) // the job was killed during the request
		return
	}
	if status := a.callees.status(); status != http.StatusOK {
		w.WriteHeader(status)
		return
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if key, output := r.Header.Get("Idempotency-Key"), r.PathValue("output"); a.mu.keys[key] {
		a.mu.repeats++
	} else {
		a.mu.keys[key], a.mu.rows[output] = true, append(a.mu.rows[output], rows...)
	}
	a.mu.requests++
	if a.mu.requests%9 == 0 {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

// checkAPI waits until the API has applied exactly the committed records of an output.
func (l *life) checkAPI(output string) {
	var want []apiRow
	for _, r := range l.broker.ReadCommitted(output) {
		var row apiRow
		must(l.t, json.Unmarshal(r.Value, &row))
		want = append(want, row)
	}
	byID := func(a, b apiRow) int { return a.ID - b.ID }
	slices.SortStableFunc(want, byID)

	a := l.callees.api
	l.job.await(func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		if got := slices.SortedStableFunc(slices.Values(a.mu.rows[output]), byID); !slices.Equal(got, want) {
			return fmt.Errorf("the API of %s has applied %v, want %v", output, got, want)
		}
		l.counts["applied rows"] += len(want)
		l.counts["repeated requests"] += a.mu.repeats
		a.mu.repeats = 0
		return nil
	})
}
