package advice

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/virtual"
)

// server is an HTTP API that remembers a line for each request.
type server struct {
	url   string
	mu    sync.Mutex
	lines []string
}

// serve starts a server. A line has the method, the URL, the headers Authorization and X-Note, and the body.
func (u *user) serve(answer http.HandlerFunc) *server {
	s := new(server)
	s.url = virtual.Serve(u.t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		line := fmt.Sprintln(r.Method, r.RequestURI, r.Header.Get("Authorization"), r.Header.Get("X-Note"), string(body))
		s.mu.Lock()
		s.lines = append(s.lines, strings.Join(strings.Fields(line), " "))
		s.mu.Unlock()
		answer(w, r)
	})).URL
	return s
}

func (s *server) requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.lines)
}

func (u *user) awaitRequests(s *server, want ...string) {
	u.t.Helper()
	u.await(func() error {
		if got := s.requests(); !slices.Equal(got, want) {
			return fmt.Errorf("the API has got %q, want %q", got, want)
		}
		return nil
	})
}

// keepsSecrets checks the log, the status and EXPLAIN for the word that all secrets of these tests have.
func (u *user) keepsSecrets() {
	u.t.Helper()
	status := u.awaitOutput("weir status job.sql --output json", "{").words
	before, last, _ := strings.CutLast(u.sql, "INSERT")
	u.write("explain.sql", before+"EXPLAIN INSERT"+last)
	explained := u.run("weir sql -f explain.sql").says("api:").words
	if all := status + explained + u.job.Stdout.String() + u.job.Stderr.String(); strings.Contains(all, "HUSH") {
		u.t.Errorf("a secret is shown:\n%s", all)
	}
}

// askRates multiplies each amount by the rate of its customer, which should be 1.
func (u *user) askRates(answer http.HandlerFunc) *server {
	s := u.serve(answer)
	u.edit("INSERT", "CREATE TABLE rates (name STRING, rate INT) WITH ('connector' = 'http', 'format' = 'json', "+
		"'url' = '"+s.url+"/HUSH-path/{{name}}', 'http.source.lookup.header.X-Note' = 'HUSH-header');\nINSERT")
	u.edit("SUM(amount) AS total FROM orders",
		"SUM(amount * rate) AS total FROM orders JOIN rates FOR SYSTEM_TIME AS OF PROCTIME() ON name = customer")
	return s
}

func rateOfOne(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"rate":1}`) }

// sendOrders adds a sink with further columns and options, whose first column is the customer.
func (u *user) sendOrders(columns, options, values string) {
	u.kafka.CreateExactTopic("shop-hooks", 1)
	u.sql += "\nCREATE TABLE hooks (customer STRING" + columns + ") WITH ('connector' = 'http-async-sink', " +
		"'format' = 'json', " + options + ");\nINSERT INTO hooks SELECT customer" + values + " FROM orders;"
	u.save("job.sql")
}

func (u *user) dropBadOrders() { u.addOptions("'weir.on_error' = 'drop'") }

func TestAnAPIWithoutTheRow(t *testing.T) {
	asUser(t, func(u *user) {
		u.dropBadOrders()
		u.askRates(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/eve") {
				http.Error(w, fmt.Sprint("nothing at ", r.URL, r.Header), http.StatusNotFound)
				return
			}
			rateOfOne(w, r)
		})
		u.begin()
		u.send(`{"customer":"eve","amount":1}`)
		u.order("ann", 1)
		option := u.awaitStatus("status 404").find(`list it in ('[\w.-]+')`)
		u.keepsSecrets()

		u.edit("'connector' = 'http'", "'connector' = 'http', "+option+" = '404'")
		u.restart()
		u.finishHealthy()
	})
}

func TestABrokenAPILosesFewRecords(t *testing.T) {
	asUser(t, func(u *user) {
		var isBroken atomic.Bool
		u.dropBadOrders()
		u.askRates(func(w http.ResponseWriter, r *http.Request) {
			if isBroken.Load() || strings.Contains(r.URL.Path, "/bad") {
				w.WriteHeader(http.StatusBadRequest)
			}
			rateOfOne(w, r)
		})
		u.begin()
		sendBad := func(count int) {
			for n := range count {
				u.send(fmt.Sprintf(`{"customer":"bad%d","amount":1}`, n))
			}
			time.Sleep(time.Minute)
		}

		// Any number of bad keys is no outage while a good one works.
		sendBad(25)
		u.finish()

		isBroken.Store(true)
		sendBad(9)
		for n := range 5 {
			u.order(fmt.Sprint("good", n), 1)
		}
		u.awaitStatus("has refused 10 keys in a row")
		isBroken.Store(false)
		u.finish()
	})
}

func TestALookupWaitsAsLongAsTheAPIAsks(t *testing.T) {
	asUser(t, func(u *user) {
		var isBusy atomic.Bool
		s := u.askRates(func(w http.ResponseWriter, r *http.Request) {
			if isBusy.Swap(false) {
				w.Header().Set("Retry-After", "60")
				w.WriteHeader(http.StatusTooManyRequests)
			}
			rateOfOne(w, r)
		})
		u.begin()
		isBusy.Store(true)
		u.order("ann", 1)
		time.Sleep(50 * time.Second)
		if got := s.requests(); len(got) != 3 {
			t.Errorf("the API has got %q", got)
		}
		u.finishHealthy()
	})
}

func TestSecretsStayWithTheirHost(t *testing.T) {
	asUser(t, func(u *user) {
		var tokens atomic.Int32
		login := u.serve(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"access_token":"HUSH-%d"}`, tokens.Add(1))
		})
		partner := u.serve(func(http.ResponseWriter, *http.Request) {})
		own := u.serve(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("Authorization") == "Bearer HUSH-1":
				http.Error(w, "expired: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
			case strings.HasSuffix(r.URL.Path, "/eve"):
				http.Redirect(w, r, partner.url+r.URL.Path, http.StatusTemporaryRedirect)
			}
		})
		u.sendOrders(", url STRING METADATA, `method` STRING METADATA, headers MAP<STRING, STRING> METADATA",
			"'url' = '"+own.url+"/HUSH-path/{{customer}}', 'weir.api.hosts' = '"+partner.url+"', "+
				"'http.sink.header.X-Note' = 'HUSH-header', 'http.security.oidc.token.endpoint.url' = '"+login.url+"', "+
				"'http.security.oidc.token.request' = 'grant_type=password&password=HUSH', "+
				"'http.sink.writer.request.mode' = 'single'",
			", CASE WHEN amount = 20 THEN '"+partner.url+"/in?a=b' END, IF(amount = 20, 'PATCH', 'PUT'), "+
				"MAP['X-Note', customer]")
		u.begin()
		u.awaitRequests(partner, `PATCH /in?a=b bob {"customer":"bob"}`)
		u.awaitRequests(own, `PUT /HUSH-path/ann Bearer HUSH-1 HUSH-header {"customer":"ann"}`,
			`PUT /HUSH-path/ann Bearer HUSH-2 HUSH-header {"customer":"ann"}`)
		u.awaitRequests(login, "POST / grant_type=password&password=HUSH", "POST / grant_type=password&password=HUSH")

		u.order("eve", 1)
		u.awaitStatus("redirects are not followed")
		u.keepsSecrets()
		if got := partner.requests(); len(got) != 1 {
			t.Errorf("the redirect was followed: %q", got)
		}
	})
}

func TestAnAPIRefusesARow(t *testing.T) {
	asUser(t, func(u *user) {
		s := u.serve(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "eve") {
				w.WriteHeader(http.StatusUnprocessableEntity)
			}
		})
		u.sendOrders("", "'url' = '"+s.url+"'", "")
		u.order("eve", 1)
		u.begin()

		u.edit("'http-async-sink'", "'http-async-sink', "+u.awaitStatus("has 3 rows").find(`set ('[\w.]+' = '1')`))
		u.restart()
		option := u.awaitStatus("to go on without it").find(`list the status in ('[\w.-]+')`)
		u.edit("'http-async-sink'", "'http-async-sink', "+option+" = '422'")
		u.restart()
		u.awaitStatus("is healthy")
		want := []string{`POST / [{"customer":"ann"}]`, `POST / [{"customer":"bob"}]`}
		if got := s.requests(); !slices.Equal(got[len(got)-2:], want) {
			t.Errorf("the API has got %q", got)
		}
	})
}

func TestASlowAPIGetsSeveralRowsAtOnce(t *testing.T) {
	for option, limit := range map[string]int{"": 50, ", 'sink.requests.max-inflight' = '10'": 10} {
		asUser(t, func(u *user) {
			const rows, latency = 300, 50 * time.Millisecond
			var mu sync.Mutex
			var starts []time.Time
			s := u.serve(func(http.ResponseWriter, *http.Request) {
				mu.Lock()
				starts = append(starts, time.Now())
				mu.Unlock()
				time.Sleep(latency)
			})
			u.sendOrders("", "'url' = '"+s.url+"', 'http.sink.writer.request.mode' = 'single', "+
				"'key.fields' = 'customer'"+option, "")
			for n := range rows - 2 { // begin sends two more
				u.order(fmt.Sprint("c", n), 1)
			}
			u.begin()
			time.Sleep(time.Minute)

			mu.Lock()
			defer mu.Unlock()
			if len(starts) != rows {
				u.t.Fatalf("the API has got %d requests, want %d", len(starts), rows)
			}
			took := starts[rows-1].Sub(starts[0])
			u.t.Log("the requests took", took)
			if took > rows*latency/3 {
				u.t.Errorf("the requests took %v", took)
			}
			for i := limit; i < rows; i++ {
				if starts[i].Sub(starts[i-limit]) < latency {
					u.t.Fatalf("more than %d requests were in flight", limit)
				}
			}
		})
	}
}

func TestRepairsCallNoAPIWithoutConsent(t *testing.T) {
	asUser(t, func(u *user) {
		rates, hooks := u.askRates(rateOfOne), u.serve(func(http.ResponseWriter, *http.Request) {})
		u.sendOrders("", "'url' = '"+hooks.url+"', 'http.sink.writer.request.mode' = 'single'", "")
		u.edit("'format' = 'json', 'url' = '"+hooks.url, "'format' = 'raw', 'url' = '"+hooks.url)
		u.begin()
		u.awaitRequests(hooks, "POST / ann", "POST / bob")
		u.awaitOwnCommit()
		asked := rates.requests()

		u.run("weir verify job.sql --allow-unchecked").says("--accept=calls", "its API is left alone")
		u.edit("amount * rate", "2 * amount * rate")
		u.refused("weir rebuild job.sql --yes --accept=timing").says("calls", "its API is left alone")
		u.ends(u.start("weir rebuild job.sql --dry-run"), statusDecide)
		u.awaitRequests(rates, asked...)

		u.repair("weir rebuild job.sql --accept=timing,calls")
		u.totals = map[string]int{"ann": 20, "bob": 40}
		u.awaitTotals()
		u.order("cy", 0)
		u.awaitRequests(hooks, "POST / ann", "POST / bob", "POST / cy")
	})
}

func TestARebuildKeepsAQueryWithAnAPIWithoutConsent(t *testing.T) {
	asUser(t, func(u *user) {
		rates := u.askRates(rateOfOne)
		u.kafka.CreateExactTopic("counts", 1, "cleanup.policy=compact", "min.compaction.lag.ms=259200000")
		u.edit("INSERT", "CREATE TABLE counts WITH ('topic' = 'counts') LIKE totals;\n"+
			"INSERT INTO counts SELECT customer, COUNT(*) FROM orders GROUP BY customer;\nINSERT")
		u.begin()
		u.awaitOwnCommit()
		asked := rates.requests()

		u.edit("COUNT(*)", "5 * COUNT(*)")
		u.repair("weir rebuild job.sql")
		u.awaitRows("counts", map[string]int{"ann": 5, "bob": 5})
		u.awaitRequests(rates, asked...)
		u.finish()
	})
}
