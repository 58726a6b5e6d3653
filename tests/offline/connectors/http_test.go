package connectors

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/pipelinetest"
	"github.com/weirstream/weir/config"
)

const (
	transfers = `SET 'pipeline.name' = 'j';
CREATE TABLE t (payee STRING, n INT) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json',
  'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead');
`
	// asking takes the URL, further options, and further conditions.
	asking = transfers + `CREATE TABLE people (id STRING, n INT, name STRING)
  WITH ('connector' = 'http', 'format' = 'json', 'url' = '%s'%s);
CREATE TABLE named WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json') AS
SELECT p.id, p.name FROM t JOIN people FOR SYSTEM_TIME AS OF PROCTIME() p ON p.id = t.payee %s;`
)

// api answers with a function, and remembers each request as a line.
type api struct {
	*httptest.Server
	mu    sync.Mutex
	lines []string
}

func newAPI(t *testing.T, answer http.HandlerFunc) *api {
	a := new(api)
	a.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		a.mu.Lock()
		a.lines = append(a.lines, strings.TrimSpace(r.Method+" "+r.RequestURI+" "+string(body)))
		a.mu.Unlock()
		answer(w, r)
	}))
	t.Cleanup(a.Close)
	return a
}

func replying(t *testing.T, status int, body string) *api {
	a := newAPI(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	})
	a.Start()
	return a
}

func (a *api) expect(t *testing.T, want ...string) {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Equal(a.lines, want) {
		t.Errorf("the API has got %q, want %q", a.lines, want)
	}
}

func startScript(t *testing.T, script string) job {
	t.Helper()
	c, err := config.Parse("job.sql", []byte(script), nil)
	must(t, err)
	j := start(t, offline.Options{Graph: c.Graph})
	t.Cleanup(j.Close)
	return j
}

func TestTheRequestOfALookup(t *testing.T) {
	const both = "AND p.n = t.n"
	for _, c := range [][4]string{
		{"/p?v=1", "", both, "GET /p?v=1&n=7&id=a%2F%22%20%25%26%0D%0A"},
		{"/p/{{who}}/{{n}}", ", 'http.request.url-map' = 'id:who'", both, "GET /p/a%2F%22%20%25%26%0D%0A/7"},
		{"/p", ", 'lookup-method' = 'POST'", both, `POST /p {"id":"a/\" %\u0026\r\n","n":7}`},
		{"/p", `, 'lookup-method' = 'PUT', 'http.request.body-template' = '{"who": [{{id}}]}'`, "",
			`PUT /p {"who": ["a/\" %\u0026\r\n"]}`},
	} {
		a := replying(t, http.StatusOK, `{"name": "Ann"}`)
		j := startScript(t, fmt.Sprintf(asking, a.URL+c[0], c[1], c[2]))
		j.send(`{"payee":"a/\" %&\r\n","n":7}`, `{"payee":null}`)
		a.expect(t, c[3])
		j.expect("out", `{"id":"a/\" %&\r\n","name":"Ann"}`)
	}
}

func TestTheReplyOfALookup(t *testing.T) {
	const array, lenient = ", 'http.source.lookup.result-type' = 'array'", ", 'json.ignore-parse-errors' = 'true'"
	const ann, bob = `{"id":"a","name":"Ann"}`, `{"id":"a","name":"Bob"}`
	for _, c := range []struct {
		options, on   string
		status        int
		body, failure string
		rows          []string
	}{
		{status: 200, body: "\ufeff{\n \"id\": \"a\", \"name\": \"Ann\", \"more\": 1}", rows: []string{ann}},
		{status: 200, body: `{"id":"A"}`, rows: []string{`{"id":"A","name":null}`}},
		{status: 200, body: `{"id":"b","name":"Bob"}`},
		{status: 200, body: `null`},
		{status: 204},
		{status: 404, body: ann, options: ", 'http.source.lookup.ignored-response-codes' = '404'"},
		{status: 200, body: `[` + bob + `,null,{"id":"b"},{"name":"Ann"}]`, options: array, rows: []string{ann, bob}},
		{status: 200, body: `[{"name":"Ann","n":7},{"name":"Bob","n":8},{}]`, options: array, on: "AND p.n = t.n",
			rows: []string{ann}},
		{status: 200, body: `[` + ann + `]`, failure: "result-type"},
		{status: 200, body: ann, options: array, failure: "result-type"},
		{status: 200, body: `<html>`, failure: "not JSON"},
		{status: 200, body: `<html>`, options: lenient},
		{status: 200, body: `{"n":"x"}`, on: "AND p.n > 0", failure: "cannot be read as int"},
		{status: 200, body: `{"n":"x","name":"Ann"}`, on: "AND p.n IS NULL", options: lenient, rows: []string{ann}},
		{status: 422, body: "no such name", failure: "status 422 Unprocessable Entity: no such name"},
		{status: 500, options: ", 'http.source.lookup.retry-codes' = ''", failure: "status 500"},
	} {
		t.Run(fmt.Sprint(c.status, c.body), func(t *testing.T) {
			j := startScript(t, fmt.Sprintf(asking, replying(t, c.status, c.body).URL+"/{{id}}", c.options, c.on))
			j.send(`{"payee":"a","n":7}`)
			j.expect("out", c.rows...)
			if c.failure == "" {
				j.expectErrors()
			} else {
				j.expectErrors(c.failure)
			}
		})
	}
}

func TestALookupAsksOnlyForItsKey(t *testing.T) {
	a := replying(t, http.StatusOK, "{}")
	cache := ", 'lookup.cache' = 'PARTIAL', 'lookup.partial-cache.max-rows' = '9'"
	j := startScript(t, fmt.Sprintf(asking, a.URL+"/p/{{id}}", cache, ""))
	j.send(`{"payee":".."}`, `{"payee":""}`, `{"payee":"../admin"}`, `{"payee":"a"}`, `{"payee":"a"}`)
	a.expect(t, "GET /p/a")
	j.expect("out", `{"id":"a","name":null}`, `{"id":"a","name":null}`)
	j.expectErrors("segment . or ..", "segment . or ..")
}

func TestTheHintRetriesAMissOfAnAPI(t *testing.T) {
	const options = ", 'http.source.lookup.ignored-response-codes' = '404', 'lookup.cache' = 'PARTIAL', " +
		"'lookup.partial-cache.max-rows' = '9'"
	const hint = "SELECT /*+ LOOKUP('table'='p', 'retry-predicate'='lookup_miss', 'retry-strategy'='fixed_delay', " +
		"'fixed-delay'='5ms', 'max-attempts'='2') */"
	var requests atomic.Int32
	a := newAPI(t, func(w http.ResponseWriter, _ *http.Request) {
		switch requests.Add(1) {
		case 2: // an empty body
		case 3:
			fmt.Fprint(w, `{"name":"Ann"}`)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	})
	a.Start()

	j := startScript(t, strings.Replace(fmt.Sprintf(asking, a.URL+"/{{id}}", options, ""), "SELECT", hint, 1))
	j.send(`{"payee":"a"}`, `{"payee":"b"}`, `{"payee":"a"}`)
	must(t, j.Finish(t.Context()))
	a.expect(t, "GET /a", "GET /a", "GET /a", "GET /b", "GET /b", "GET /b")
	j.expect("out", `{"id":"a","name":"Ann"}`, `{"id":"a","name":"Ann"}`)
	j.expectErrors()
}

func TestALookupFollowsOnlyListedURLs(t *testing.T) {
	listed, other := replying(t, http.StatusOK, `{"name":"Ann"}`), replying(t, http.StatusOK, "{}")
	j := startScript(t, fmt.Sprintf(asking, "{{id}}", ", 'weir.api.hosts' = '"+listed.URL+"'", ""))
	j.send(`{"payee":"`+listed.URL+`/a?b"}`, `{"payee":"`+other.URL+`/a"}`)
	listed.expect(t, "GET /a?b")
	other.expect(t)
	j.expectErrors("not among the allowed hosts")
}

func TestALookupLogsInOverTLS(t *testing.T) {
	a := newAPI(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if r.URL.Path == "/p/b" {
			http.Error(w, fmt.Sprint("bad ", password, r.Header, r.RequestURI), http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"name":"%s %s %s"}`, user, password, r.Header.Get("X-Key.1"))
	})
	a.StartTLS()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw}), 0o600))

	j := startScript(t, fmt.Sprintf(asking, a.URL+"/p/{{id}}?key=HUSH-query", ", 'http.security.cert.server' = '"+ca+
		"', 'http.source.lookup.header.Authorization' = 'ann:HUSH word', 'http.source.lookup.header.X-Key.1' = 'HUSH1'", ""))
	j.send(`{"payee":"a"}`, `{"payee":"b"}`)
	j.expect("out", `{"id":"a","name":"ann HUSH word HUSH1"}`)
	j.expectErrors("status 400 Bad Request: bad ***")
	if letter := fmt.Sprintf("%s", j.Output("dead")[0].Headers); strings.Contains(letter, "HUSH") {
		t.Errorf("the dead letter has a secret: %s", letter)
	}
}

// sending takes further columns, further options, and further values.
const sending = transfers + `CREATE TABLE hooks (payee STRING %s) WITH ('connector' = 'http-async-sink',
  'format' = 'json', 'url' = 'http://127.0.0.1:1/p/{{payee}}' %s);
INSERT INTO hooks SELECT IF(n = 0, payee, 'a') %s FROM t WHERE n < 9;
INSERT INTO hooks (payee) SELECT payee FROM t WHERE n = 9;`

func TestARowThatCannotBeSentIsARecordError(t *testing.T) {
	j := startScript(t, fmt.Sprintf(sending,
		", u STRING METADATA FROM 'url', `method` STRING METADATA, headers MAP<STRING, STRING> METADATA",
		", 'weir.api.hosts' = 'http://127.0.0.1:2'",
		", IF(n = 1, payee, CAST(NULL AS STRING)), IF(n = 2, payee, 'put'), "+
			"MAP[IF(n = 3, payee, 'X-A'), IF(n = 4, payee, 'b')]"))

	var want []string
	for _, c := range [][3]string{
		{"0", `".."`, "segment"}, {"0", `""`, "is empty"}, {"0", "null", "is null"}, {"9", `"."`, "segment"},
		{"1", `"http://127.0.0.1:3/"`, "not among"}, {"1", `"http://a@127.0.0.1:2/"`, "not valid"},
		{"2", `"GET / HTTP/1.1"`, "method is not"}, {"3", `"host"`, "another server"},
		{"3", `"Content-Length"`, "Weir controls"}, {"3", `"a: b"`, "not a valid header"},
		{"4", `"a\r\nb: c"`, "line break"},
	} {
		j.send(`{"n":` + c[0] + `,"payee":` + c[1] + `}`)
		want = append(want, c[2])
	}
	j.send(`{"n":1,"payee":"http://127.0.0.1:2/x"}`)
	j.expectErrors(want...)
	j.expect("j-hooks",
		`{"payee":"a","__weir_url":"http://127.0.0.1:2/x","__weir_method":"put","__weir_headers":{"X-A":"b"}}`)
}

func TestMistakesInTablesForAPIs(t *testing.T) {
	const url = "http://127.0.0.1:1/HUSH/{{id}}"
	lookup, sink := fmt.Sprintf(asking, url, "", ""), fmt.Sprintf(sending, "", "", "")
	with := func(option string) string { return fmt.Sprintf(asking, url, ", "+option, "") }
	for script, want := range map[string]string{
		strings.Replace(lookup, "{{id}}", "{{name}}", 1):                                 "stands for the column name",
		strings.Replace(lookup, "127.0.0.1:1", "{{id}}", 1):                              "a part of the host",
		strings.Replace(lookup, url, "{{id}}", 1):                                        "'weir.api.hosts' =",
		strings.Replace(lookup, url, "", 1):                                              "is missing",
		strings.Replace(lookup, "FOR SYSTEM_TIME AS OF PROCTIME()", "", 1):               "cannot be read as a whole",
		strings.Replace(lookup, "p.id = t.payee", "p.id > t.payee", 1):                   "an API needs a key",
		strings.Replace(lookup, "name STRING", "name STRING, s INT METADATA", 1):         "metadata of a reply",
		lookup + "INSERT INTO people SELECT payee, n, payee FROM t;":                     "serves only for lookups",
		with(`'http.request.body-template' = '{"HUSH": {{id}}}'`):                        "GET has no body",
		with(`'insert-method' = 'POST'`):                                                 "'connector' = 'http-async-sink'",
		with(`'http.source.lookup.continue-on-error' = 'true'`):                          "ignored-response-codes",
		with(`'http.security.cert.server.allowSelfSigned' = 'true'`):                     "name the server's certificate",
		with(`'http.security.oidc.token.request' = 'grant_type=HUSH'`):                   "needs both",
		with(`'http.source.lookup.success-codes' = '2X'`):                                "is not a status",
		with(`'http.sink.header.A' = 'HUSH'`):                                            "an option of a sink",
		with(`'async-polling' = 'true', 'lookup.max-retries' = '0'`):                     "<nil>",
		strings.Replace(sink, "{{payee}}", "{{payer}}", 1):                               "which the rows lack",
		strings.Replace(sink, "payee FROM t WHERE n = 9", "MAX(payee) FROM t", 1):        "TO_CHANGELOG",
		sink + "INSERT INTO t SELECT payee, 1 FROM hooks;":                               "serves only for INSERT",
		fmt.Sprintf(sending, ", url STRING METADATA", "", ", payee"):                     "'weir.api.hosts' =",
		fmt.Sprintf(sending, ", url INT METADATA", "", ", n"):                            "is of type STRING",
		fmt.Sprintf(sending, ", topic STRING METADATA", "", ", payee"):                   "url, method and headers",
		fmt.Sprintf(sending, "", ", 'http.sink.header.Idempotency-Key' = 'HUSH'", ""):    "drop all requests",
		fmt.Sprintf(sending, "", ", 'weir.deliver.url' = 'http://127.0.0.1:1/HUSH'", ""): "cannot stand beside api",
		fmt.Sprintf(sending, ", PRIMARY KEY (payee) NOT ENFORCED", "", ""):               "<nil>",
		fmt.Sprintf(sending, ", ts TIMESTAMP(6)", "", ", CAST(payee AS TIMESTAMP(6))"):   "<nil>",
		fmt.Sprintf(asking, "{{id}}", ", 'weir.api.hosts' = 'https://*.a.test', "+
			"'http.source.lookup.header.A' = 'HUSH'", ""): "one server only",
	} {
		_, err := config.Parse("job.sql", []byte(script), nil)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "HUSH") {
			t.Errorf("%s\ngot %s, want %s", script, got, want)
		}
	}
}

func TestATestNeedsNoAPIAndNoSecret(t *testing.T) {
	t.Chdir(t.TempDir())
	const login = `'url' = '${WEIR_TEST_UNSET}/{{id}}', 'format' = 'json',
  'http.security.oidc.token.endpoint.url' = '${WEIR_TEST_UNSET}',
  'http.security.oidc.token.request' = '${WEIR_TEST_UNSET}', 'weir.api.header_files.X-Key' = 'absent.txt'`
	must(t, os.WriteFile("job.sql", []byte(transfers+`
CREATE TABLE People (id STRING, name STRING) WITH ('connector' = 'http', `+login+`,
  'http.source.lookup.header.Authorization' = '${WEIR_TEST_UNSET}');
CREATE TABLE hooks (id STRING, name STRING) WITH ('connector' = 'http-async-sink', `+login+`,
  'http.sink.header.X-Other' = '${WEIR_TEST_UNSET}');
INSERT INTO hooks SELECT p.id, p.name FROM t
JOIN People FOR SYSTEM_TIME AS OF PROCTIME() p ON p.id = t.payee;`), 0o600))
	must(t, os.WriteFile("job_test.yaml", []byte(`pipeline: job.sql
lookups: {People: [{id: a, name: Ann}]}
tests:
  - name: names
    inputs: {t: [{value: {payee: a}}, {value: {payee: b}}]}
    expect: {hooks: [{value: {id: a, name: Ann}}]}
`), 0o600))

	file, err := pipelinetest.Load(t.Context(), "job_test.yaml", nil)
	must(t, err)
	defer file.Close()
	results, err := file.Run(t.Context(), pipelinetest.Options{Crash: true})
	must(t, err)
	if len(results) != 1 || results[0].Failures != nil {
		t.Errorf("got %+v", results)
	}
}
