package sql

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/pipelinetest"
	"github.com/weirstream/weir/record"
)

const doubling = `SET 'pipeline.name' = 'a';
CREATE FUNCTION twice(x INT) RETURNS INT WITH ('url' = '%s', 'timeout' = '1h', 'on_error' = 'drop');
CREATE TABLE t (n INT, note STRING) WITH ('connector' = 'kafka', 'topic' = 'private', 'format' = 'json');
CREATE TABLE res (n INT) WITH ('connector' = 'kafka', 'topic' = 'res', 'format' = 'json');
INSERT INTO res SELECT IF(MOD(n, 5) = 0, 2 * n, twice(n)) FROM t WHERE note IS NOT NULL`

// doublingService rejects 7. It fails each call with 1 while it is down.
func doublingService(t *testing.T, down *atomic.Bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			Keys []struct {
				Events [1]struct{ Value struct{ X int } }
			}
		}
		body, _ := io.ReadAll(r.Body) // a crash may cut a call
		if strings.Contains(string(body), "private") {
			t.Errorf("the service got more than the arguments: %s", body)
		}
		if r.Header.Get("Content-Type") != "application/json" || json.Unmarshal(body, &call) != nil {
			w.WriteHeader(http.StatusUnsupportedMediaType)
			return
		}

		var outcomes []string
		for _, entry := range call.Keys {
			switch x := entry.Events[0].Value.X; {
			case x == 1 && down.Load():
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			case x == 7:
				outcomes = append(outcomes, `{"reject":[{"of":0,"error":"no"}]}`)
			default:
				outcomes = append(outcomes, fmt.Sprintf(`{"emit":[{"value":%d}]}`, 2*x))
			}
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"keys":[%s]}`, strings.Join(outcomes, ","))
	}
}

func TestRowsKeepTheirOrderThroughAnOutageOfAFunction(t *testing.T) {
	var down atomic.Bool
	down.Store(true)
	server := httptest.NewServer(doublingService(t, &down))
	defer server.Close()

	o := load(t, "job.sql", fmt.Sprintf(doubling, server.URL))
	o.Retries, o.Unaligned, o.Random = true, true, rand.New(rand.NewPCG(1, 0))
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	var got, want string
	for n := range 40 {
		_, err := job.Append("private", record.Record{
			Key: fmt.Append(nil, "private", n), Value: fmt.Appendf(nil, `{"n":%d,"note":"private"}`, n),
			Headers: []record.Header{{Key: []byte("h"), Value: []byte("private")}},
		})
		must(t, err)
		if n != 7 {
			want += fmt.Sprintf(`private%d{"n":%d}`, n, 2*n)
		}
	}

	must(t, job.Step(t.Context(), 5))
	must(t, job.Checkpoint(t.Context()))
	if !job.HasInFlight() {
		t.Error("the checkpoint has no waiting rows")
	}

	down.Store(false)
	must(t, job.Restart(o))
	must(t, job.Commit(t.Context()))
	for _, r := range job.Output("res") {
		got += string(r.Key) + string(r.Value)
	}
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestATestFileStandsInForAFunction(t *testing.T) {
	const tests = `
tests: [{name: a, inputs: {t: [{value: {n: 1, note: a}}]}, expect: {res: [{value: {n: 9}}]}}]
pipeline: job.sql`
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "job.sql"), fmt.Appendf(nil, doubling, "http://127.0.0.1:1/f"), 0o600))

	for functions, want := range map[string]string{
		"twice: [{args: {x: 2}, returns: 4}, {args: {x: 1.0}, returns: 9}, {returns: 0}]": "",
		"twice: [{args: {x: 2}, returns: 4}]":                                             `no answer for the args {"x":1}`,
		"twice: [{args: {x: 2}}]":                                                         "exactly one of the keys",
		"twise: [{returns: 9}]":                                                           "did you mean twice",
	} {
		path := filepath.Join(dir, "a_test.yaml")
		must(t, os.WriteFile(path, []byte("functions: {"+functions+"}"+tests), 0o600))
		if got := failuresOfTestFile(t, path); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", functions, got, want)
		}
	}
}

func failuresOfTestFile(t *testing.T, path string) string {
	file, err := pipelinetest.Load(t.Context(), path, nil)
	if err != nil {
		return err.Error()
	}
	defer file.Close()

	results, err := file.Run(t.Context(), pipelinetest.Options{Crash: true})
	must(t, err)
	return strings.Join(results[0].Failures, "\n")
}
