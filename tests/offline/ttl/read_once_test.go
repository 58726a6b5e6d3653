package ttl

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology"
)

const taxedSales = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '20 s';
CREATE TABLE sales (id INT, country STRING) WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE rates (country STRING PRIMARY KEY NOT ENFORCED, rate INT) WITH ('connector' = 'jdbc',
  'url' = 'postgres://127.0.0.1:1/shop', 'table-name' = 'rates', 'weir.topic' = 'rates');
CREATE TABLE countries (country STRING PRIMARY KEY NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'countries', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE taxed (id INT PRIMARY KEY NOT ENFORCED, rate INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'taxed', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO taxed SELECT id, `

var queriesOfRates = map[string]string{
	"join":      "rate FROM sales JOIN rates USING (country)",
	"swapped":   "rate FROM rates JOIN sales USING (country)",
	"left join": "rate FROM sales LEFT JOIN rates USING (country)",
	"hint":      "rate FROM (SELECT /*+ STATE_TTL('r' = '20 s') */ id, rate FROM sales JOIN rates r USING (country))",
	"subquery":  "25 FROM sales WHERE country IN (SELECT country FROM rates)",
	"group":     "top FROM sales JOIN (SELECT country, MAX(rate) AS top FROM rates GROUP BY country) r USING (country)",
	"top": `rate FROM sales JOIN (SELECT * FROM rates
		QUALIFY ROW_NUMBER() OVER (PARTITION BY country ORDER BY rate DESC) = 1) r USING (country)`,
	"values":       "rate FROM sales JOIN (VALUES ('no', 25)) r (country, rate) USING (country)",
	"with a table": "rate FROM sales JOIN (SELECT * FROM rates JOIN countries USING (country)) r USING (country)",
	"union": `25 FROM sales JOIN (SELECT country FROM rates UNION ALL SELECT country FROM countries WHERE country = '') r
		USING (country)`,
}

// shop is a job that has read its rates, and then gets sales.
type shop struct {
	*offline.Job
	t    *testing.T
	sold int
}

func (s *shop) compile(name, text string) *topology.Graph {
	s.t.Helper()
	c, err := config.Parse(name, []byte(text), nil)
	must(s.t, err)
	return c.Graph
}

func (s *shop) send(topic, value string) {
	_, err := s.Append(topic, record.Record{Key: []byte("no"), Value: []byte(value), Timestamp: s.Now().UnixMilli()})
	must(s.t, err)
}

func (s *shop) open(g *topology.Graph) {
	job, err := offline.Start(offline.Options{Graph: g, Start: start})
	must(s.t, err)
	s.t.Cleanup(job.Close)
	s.Job = job

	inputs, _ := g.Topics()
	for _, topic := range inputs {
		if topic != "sales" {
			s.send(topic, `{"country":"no","rate":25}`)
		}
	}
	s.sell()
}

// sell adds a sale, and checks that it gets its rate.
func (s *shop) sell() {
	s.t.Helper()
	s.sold++
	s.send("sales", fmt.Sprintf(`{"id":%d,"country":"no"}`, s.sold))
	must(s.t, s.Commit(s.t.Context()))
	must(s.t, s.Elapse(s.t.Context(), 10*time.Second)) // after a pause, a record may wait to be sorted
	must(s.t, s.Commit(s.t.Context()))

	out, want := s.Output("taxed"), fmt.Sprintf(`{"id":%d,"rate":25}`, s.sold)
	if len(out) == 0 || string(out[len(out)-1].Value) != want {
		s.t.Fatalf("the last of %d results is not %s", len(out), want)
	}
}

func (s *shop) sellForLong() {
	s.t.Helper()
	for range 3 {
		must(s.t, s.Elapse(s.t.Context(), 5*time.Minute))
		s.sell()
	}
}

func TestATTLLeavesATableAloneThatIsReadOnce(t *testing.T) {
	for name, query := range queriesOfRates {
		t.Run(name, func(t *testing.T) {
			s := shop{t: t}
			s.open(s.compile("job.sql", taxedSales+query))
			s.sellForLong()
		})
	}
}

func TestAJobWhoseRatesHadATTLKeepsThem(t *testing.T) {
	for name, query := range queriesOfRates {
		t.Run(name, func(t *testing.T) {
			s := shop{t: t}
			text, err := lower.Job(syntax.Source(taxedSales+query), nil, new(syntax.Report)).YAML()
			must(s.t, err)
			s.open(s.compile("job.yaml", strings.ReplaceAll(string(text), "36500d", "20s")))

			must(s.t, s.Restart(offline.Options{Graph: s.compile("job.yaml", string(text))}))
			s.sellForLong()
		})
	}
}
