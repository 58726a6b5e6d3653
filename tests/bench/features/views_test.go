//go:build bench

package features

import (
	"bufio"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// viewSections has the work on a running job, which keeps one row for each order. A read counts the
// CPU time of the server alone, unless the client is Weir too.
func viewSections(records int) []section {
	reads := func(size int, w row, tool measure) section {
		return section{unit: "request", size: size, rows: []row{w}, tools: map[string]measure{w.baseline: tool}}
	}
	return []section{
		reads(records/10, row{"view_get", "PostgreSQL get", 4, reading("/%d", 1)}, selectingJSON("WHERE id = $1")),
		reads(records/50,
			row{"view_list", "PostgreSQL list", 3.5, reading("?status=SENT&id.gte=%d&limit=100", 100)},
			selectingJSON("WHERE status = 'SENT' AND id >= $1 ORDER BY status, id LIMIT 100")),
		{
			unit: "key", size: records,
			rows: []row{
				{"view_job", "filter", 20, func(x trial) float64 { return x.view().loadSeconds }},
				{"view_follow", "PostgreSQL scan", 2, following},
				{"view_sql", "PostgreSQL scan", 7.5, func(x trial) float64 {
					v := x.view()
					query := x.weir("sql", "SELECT status, SUM(total) AS total FROM latest GROUP BY status",
						"-o", "jsonl", "--address", v.address)
					return v.meter(func() float64 { return x.printing(len(statuses), query) })
				}},
				{"verify", "view_job", 2, onView("verify", "--accept", "timing", "--allow-unchecked")},
				{"rebuild", "view_job", 2, onView("rebuild", "--accept", "timing", "--dry-run")},
				{"savepoint", "view_job", 0.9, func(x trial) float64 {
					create := x.view().on(x.weir("savepoint", "create"))
					create.args = append(create.args, "measured")
					return x.seconds(create)
				}},
				{"state_dump", "view_job", 2.5, onView("state", "dump")},
				{"restore", "view_job", 0.9, restoring},
			},
			tools: map[string]measure{"PostgreSQL scan": func(x trial) float64 {
				db, query := x.postgres(), x.jsonQuery("")
				return db.meter.during(func() { db.query(query) })
			}},
		},
	}
}

const viewPath = "/api/v1/views/latest"

type view struct {
	running
	// loadSeconds is the CPU time from the start until the view had its last row.
	loadSeconds float64
}

func (x trial) view() *view {
	return perSize(x, "view", func() *view {
		x := x.keeping()
		v := x.load(x.deploy(x.source(allColumns.declared()) + `
			CREATE MATERIALIZED VIEW latest WITH ('topic' = '` + x.newTopic(compacted) + `') AS
			SELECT id, COUNT(*) AS versions, SUM(total) AS total, MAX(placed) AS placed, LAST_VALUE(status) AS status,
			  LAST_VALUE(email) AS email, LAST_VALUE(browser) AS browser, LAST_VALUE(note) AS note
			FROM src GROUP BY id;
			CREATE INDEX ON latest (status, id);`))
		return &v
	})
}

func (x trial) load(d deployment) view {
	job := x.start(d)
	x.await(job, fmt.Sprintf("%s/%d?after=%s:0:%[2]d&timeout=30s", viewPath, x.n-1, x.topicOf(orders)))
	return view{job, job.process.CPUSeconds()}
}

func onView(args ...string) measure {
	return func(x trial) float64 { return x.seconds(x.view().on(x.weir(args...))) }
}

// restoring starts the job again with an empty state directory.
func restoring(x trial) float64 {
	v := x.view()
	v.stop()
	v.env = append(v.env, "WEIR__STATE__DIR="+x.owner.TempDir())
	restored := x.keeping().load(v.deployment)
	v.running = restored.running
	return restored.loadSeconds
}

// randomID returns the ID for a request. At least 100 orders of each status follow it.
func (x trial) randomID(request int) int { return newDraw(request).IntN(x.records - 100*len(statuses)) }

// reading measures requests to the large view. path has a verb for an ID.
func reading(path string, rows int) measure {
	return func(x trial) float64 {
		v := x.withSize(x.records).view()
		return v.meter.during(func() {
			for i := range x.n {
				_, reply, err := x.get("http://" + v.address + viewPath + fmt.Sprintf(path, x.randomID(i)))
				must(x.t, err)
				x.wantCount("rows", strings.Count(string(reply), `"versions":`), rows)
			}
		})
	}
}

// following reads the events of the view up to its first checkpoint, which ends the initial rows.
func following(x trial) float64 {
	v := x.view()
	request, err := http.NewRequestWithContext(x.t.Context(), http.MethodGet, "http://"+v.address+viewPath, http.NoBody)
	must(x.t, err)
	request.Header.Set("Accept", "text/event-stream")

	return v.meter.during(func() {
		response, err := http.DefaultClient.Do(request)
		must(x.t, err)
		defer response.Body.Close()
		lines, rows := bufio.NewScanner(response.Body), 0
		lines.Buffer(nil, 1<<30)
		for lines.Scan() && lines.Text() != "event: checkpoint" {
			rows += strings.Count(lines.Text(), `"versions":`)
		}
		must(x.t, lines.Err())
		x.wantCount("rows", rows, x.n)
	})
}

// jsonQuery returns a query of PostgreSQL whose rows are like those of the large view.
func (x trial) jsonQuery(clauses string) string {
	return fmt.Sprintf(`SELECT row_to_json(r)::TEXT
		FROM (SELECT id, quantity, total, placed, status, email, browser, note FROM %s %s) r`,
		x.withSize(x.records).loadedTable(), clauses)
}

// selectingJSON measures a prepared query, whose parameter is an ID.
func selectingJSON(clauses string) measure {
	return func(x trial) float64 {
		session := x.postgresServer().Connect()
		_, err := session.Prepare(x.t.Context(), "read", x.jsonQuery(clauses), nil)
		must(x.t, err)
		return x.postgres().meter.during(func() {
			for i := range x.n {
				id := [][]byte{[]byte(strconv.Itoa(x.randomID(i)))}
				must(x.t, session.ExecPrepared(x.t.Context(), "read", id, nil, nil).Read().Err)
			}
		})
	}
}
