//go:build bench

package bench

import (
	"fmt"
	"path/filepath"
	"strconv"
	"testing"
)

// countedViews takes the input topic, the output topic, and the end of CREATE FUNCTION.
const countedViews = `CREATE TABLE views (page STRING, status INT)
  WITH ('connector' = 'kafka', 'topic' = '%s', 'format' = 'json');
CREATE TABLE counts (n BIGINT) WITH ('connector' = 'kafka', 'topic' = '%s', 'format' = 'json');
CREATE FUNCTION count(input TABLE) RETURNS TABLE (count BIGINT) %s;
INSERT INTO counts SELECT count FROM count(TABLE views PARTITION BY page);`

// TestTableFunctions runs a keyed count as a Go function and as a service in Go, each through SQL and
// through YAML. The pipeline "same" does what the script does: it passes only the declared columns to
// the function, and renames the column of the result. The pipeline "bare" passes both as they are.
func TestTableFunctions(t *testing.T) {
	r := timeRig(t, records(t)/6, 10_000, func(_ int, before float64) float64 { return before })
	r.source, r.weir = ", format: json", filepath.Join(t.TempDir(), "counters")
	r.do("go", "build", "-o", r.weir, "./counters")
	address := "127.0.0.1:" + strconv.Itoa(freePort(t))
	r.service = r.beside(r.weir, "serve", address)

	url := "http://" + address + "/count"
	for _, f := range []struct{ name, verb, declared string }{
		{"process", "process: count", "LANGUAGE GO"},
		{"call", `call: {url: "` + url + `"}`, "WITH ('url' = '" + url + "')"},
	} {
		var script, same, bare figures
		for range turns {
			script.add(r.script(f.name+"-sql", fmt.Sprintf(countedViews, r.in, r.topic("out"), f.declared)))
			same.add(r.job(f.name+"-same", "1s", "operators: {views: {from: in, map: {page: page, status: status}}, "+
				"count: {from: views, key: page, "+f.verb+"}, counts: {from: count, map: {n: count}}}", "counts", "json"))
			bare.add(r.job(f.name+"-bare", "1s", "operators: {count: {from: in, key: page, "+f.verb+"}}", "count", "json"))
		}
		fmt.Printf("µs of CPU per record with %s, in Weir + in the service: "+
			"SQL %.2f + %.2f, the same in YAML %.2f + %.2f, bare YAML %.2f + %.2f\n",
			f.name, script.us, script.serviceUs, same.us, same.serviceUs, bare.us, bare.serviceUs)
		r.line(f.name+"-sql-to-yaml", (script.us+script.serviceUs)/(same.us+same.serviceUs), 1.1)
	}
}
