//go:build bench

package features

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/weirstream/weir/tests/programs"
)

func httpSections(records int) []section {
	const sink = "'connector' = 'http-async-sink', 'format' = 'json', 'url' = '%s/orders'"
	batches := section{unit: "record", size: records, rows: []row{
		{"http", "json_copy", 3.5, sending("'connector' = 'kafka', 'format' = 'json', 'weir.deliver.url' = '%s/'")},
		// Both rows pass the orders through a topic, and send them in batches.
		{"http_sink", "http", 1.5, sending(sink)},
		{"http_lookup_cached", "filter", 4, func(x trial) float64 { return x.run(x.lookup("quantity", cached)).seconds }},
	}}

	// Each record needs a request. The figures include the service, and a job adds its topics.
	requests := section{
		unit: "request", size: records / 10,
		rows: []row{
			{"http_sink_single", "Go client POST", 2.5, func(x trial) float64 {
				single := sink + ", 'http.sink.writer.request.mode' = 'single', 'key.fields' = 'id'"
				return x.send(x.ownMeter, single)
			}},
			{"http_lookup", "Go client GET", 2.5, func(x trial) float64 {
				return x.runWith(x.ownMeter, x.lookup("id", "")).seconds
			}},
		},
		tools: map[string]measure{
			"Go client POST": requesting(http.MethodPost, new(receiver), orders.value(0)),
			"Go client GET":  requesting(http.MethodGet, http.HandlerFunc(answerLookup), ""),
		},
	}
	return []section{batches, requests}
}

// receiver is a service that counts the orders that it gets.
type receiver struct{ orders atomic.Int64 }

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, _ := io.ReadAll(request.Body) // a cut body shows in the count
	r.orders.Add(int64(bytes.Count(body, []byte(`"reference":`))))
	_, _ = io.WriteString(w, "{}")
}

// sending measures a job without its service. options has a verb for the service's URL.
func sending(options string) measure {
	return func(x trial) float64 { return x.send(noServer, options) }
}

func (x trial) send(m meter, options string) float64 {
	var service receiver
	destination := fmt.Sprintf(options, x.serve(&service))
	f := x.runWith(m, job{query: everything, columns: allColumns.declared(), destination: destination})
	x.wantCount("orders at the service", int(service.orders.Load()), x.n)
	return f.seconds
}

// cached are the options of a lookup whose cache holds all keys.
const cached = ", 'lookup.cache' = 'PARTIAL', 'lookup.partial-cache.max-rows' = '100000'"

// lookupQuery joins each order with a row of the table known. It has verbs for a hint and a column.
const lookupQuery = `SELECT %s o.id, k.email, k.placed, k.total
	FROM src o JOIN known FOR SYSTEM_TIME AS OF PROCTIME() k ON k.id = o.%s`

func answerLookup(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"email":"buyer@post.example","placed":"2026-03-02 10:00:00.000","total":12.50}`)
}

func (x trial) lookup(column, options string) job {
	known := createTable("known", "id BIGINT, email STRING, placed TIMESTAMP(3), total DECIMAL(12,2)",
		"'connector' = 'http', 'format' = 'json', 'url' = '"+x.serve(http.HandlerFunc(answerLookup))+"/{{id}}'"+options)
	return job{tables: x.source(allColumns.declared()) + known, query: fmt.Sprintf(lookupQuery, "", column)}
}

// requesting measures the command client, together with a service.
func requesting(method string, service http.Handler, body string) measure {
	return func(x trial) float64 {
		client := programs.Build(x.t, "tests/bench/features/client")
		send := command{args: []string{client, strconv.Itoa(x.n), method, x.serve(service), body}}
		return x.ownMeter(func() float64 { return x.seconds(send) })
	}
}

func (x trial) get(url string) (status int, reply []byte, err error) {
	request, err := http.NewRequestWithContext(x.t.Context(), http.MethodGet, url, http.NoBody)
	must(x.t, err)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	reply, err = io.ReadAll(response.Body)
	return response.StatusCode, reply, err
}
