package dlq

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/topology"
)

// wantEffectOfRefusal checks the effect of a record of the topic in, one of whose results the sink has refused.
func wantEffectOfRefusal(t *testing.T, g *topology.Graph, want string) {
	t.Helper()
	f, err := newFlow(g)
	if err != nil {
		t.Fatal(err)
	}

	got := f.processed("in", []failure{{g.Sinks[0].Name, deadletter.Failed}})
	if !strings.Contains(got, want) || (got == "") != (want == "") {
		t.Errorf("effect %q, want %q", got, want)
	}
}

func TestFailureBehindALookup(t *testing.T) {
	const lookup = "a: {from: in, lookup: {postgres: {table: t}, stand_in: '{}', " +
		"columns: {id: int}, by: {id: x}, keep: {x: x}, %s}}"

	for option, want := range map[string]string{"unique: true": "", "into: found": "", "unique: false": inOut} {
		t.Run(option, func(t *testing.T) {
			wantEffectOfRefusal(t, compile(t, "", fmt.Sprintf(lookup, option), sinkA), want)
		})
	}
}

func TestFailureBehindALookupInSQL(t *testing.T) {
	const script = `SET 'pipeline.name' = 'j';
CREATE TABLE orders (customer INT, pt AS PROCTIME()) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json',
  'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead');
CREATE TABLE customers (id INT, shop INT, name STRING %s)
  WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://db.invalid/d', 'table-name' = 't');
CREATE TABLE named (name STRING) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
INSERT INTO named SELECT c.name FROM orders o JOIN customers FOR SYSTEM_TIME AS OF o.pt c ON c.id = o.customer;`

	for _, c := range []struct{ name, key, want string }{
		{"by the primary key", ", PRIMARY KEY (id) NOT ENFORCED", ""},
		{"by a part of it", ", PRIMARY KEY (id, shop) NOT ENFORCED", inOut},
		{"without one", "", inOut},
	} {
		t.Run(c.name, func(t *testing.T) {
			loaded, err := config.Parse("job.sql", fmt.Appendf(nil, script, c.key), nil)
			if err != nil {
				t.Fatal(err)
			}
			wantEffectOfRefusal(t, loaded.Graph, c.want)
		})
	}
}
