package verify

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
)

// pipeline takes the operators, of which the sink reads the one named out, and options of that sink.
const pipeline = `version: 1
job: shop
kafka: {brokers: ["127.0.0.1:1"]}
checkpoint: {store: "file:///unused"}
state: {dir: /unused}
sources:
  orders: {topic: orders, format: json, fields: {id: string, n: int}}
operators: {%s}
sinks:
  sales: {from: out, topic: sales, format: json%s}
`

func TestWhatAReplayMustRepeat(t *testing.T) {
	const (
		stamped = `in: {from: orders, set: {at: "string(now())"}}, `
		total   = `in: {from: orders, key: id, aggregate: {total: sum(n)}}, `
	)
	for _, c := range []struct{ operators, sink, want string }{
		{`out: {from: orders, filter: n > 1}`, "", "false  {[] false false false false}"},
		{stamped + `out: {from: in, filter: n > 1}`, "", "false  {[at] false false false false}"},
		{stamped + `out: {from: in, filter: 'value.at != ""'}`, "", "false  {[at] false false true false}"},
		{stamped + `out: {from: in, map: {id: id, seen: value.at}}`, "", "false  {[seen] false false false false}"},
		{stamped + `out: {from: in, map: {id: id}}`, "", "false  {[] false false false false}"},
		{stamped + `out: {from: in, set: {at: id}}`, "", "false  {[] false false false false}"},
		{stamped + `out: {from: in, map: value}`, "", "false  {[at] false false false false}"},
		{stamped + `out: {from: in, filter: n > 1}`, ", key: value.at", "false  {[at] true false false false}"},
		{stamped + `out: {from: in, key: value.at, filter: n > 1}`, "", "false  {[at] true false false false}"},
		{stamped + `out: {from: in, key: value.at, filter: n > 1}`, ", key: id", "false  {[at] false false false false}"},
		{stamped + `out: {from: in, key: value.at, map: {k: key}}`, "", "false  {[] true false true false}"},
		{`out: {from: orders, filter: n > 1}`, `, headers: {at: "string(now())"}`, "false  {[] false true false false}"},
		{stamped + `out: {from: in, map: {at: value.at, all: value}}`, "", "false  {[at] false false false true}"},
		{total + `out: {from: in, map: {twice: 2 * total}}`, "", "true  {[] false false false false}"},
		{total + `out: {from: in, filter: total > 1}`, "", "false in {[] false false false false}"},
		{total + `out: {from: in, map: {total: total}}`, ", key: total", "false in {[] false false false false}"},
	} {
		file := filepath.Join(t.TempDir(), "pipeline.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, pipeline, c.operators, c.sink), 0o600))
		loaded, err := config.Load(config.Options{File: file})
		if err != nil {
			t.Errorf("%s%s: %v", c.operators, c.sink, err)
			continue
		}
		use := topology.AppendUseOf(loaded.Graph, "sales")
		if got := fmt.Sprintf("%t %s %v", use.ByLastRows, use.Unordered, use.Volatile); got != c.want {
			t.Errorf("%s%s: got %q, want %q", c.operators, c.sink, got, c.want)
		}
	}
}
