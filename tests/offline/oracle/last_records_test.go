package oracle

import (
	"testing"

	"github.com/weirstream/weir/topology"
)

func TestWhichReadersNeedOnlyTheLastRecordOfEachKey(t *testing.T) {
	const upserts = "sinks: {out: {from: m, topic: out, emit: on_checkpoint}}"
	const plain = "sinks: {out: {from: m, topic: out}}"
	const database = "postgres: {url: 'postgres://db/shop', table: t, key: [v]}"
	for readers, want := range map[string]bool{
		"sinks: {out: {from: a, topic: out, " + database + "}}":                               false,
		"sinks: {out: {from: a, topic: out, emit: on_checkpoint}}":                            true,
		"sinks: {out: {from: a, topic: out, emit: on_checkpoint, key: v}}":                    false,
		"sinks: {out: {from: a, topic: out, emit: on_checkpoint}, b: {from: a, topic: log}}":  false,
		"operators: {m: {from: a, map: {v: v}}}\n" + upserts:                                  true,
		"operators: {m: {from: a, map: {v: v}}}\n" + plain:                                    false,
		"operators: {m: {from: a, map: {v: v}, table: true}}\n" + plain:                       true,
		"operators: {m: {from: a, key: v, map: {v: v}, table: true}}\n" + plain:               false,
		"operators: {m: {from: a, filter: v > 1}}\n" + upserts:                                false,
		"operators: {m: {from: a, key: key, aggregate: {n: count()}, table: true}}\n" + plain: false,
	} {
		g := compile(t, "sources: {a: {topic: a, format: json}}\n"+readers)
		if got := topology.NeedsOnlyLastRecords(g, "a"); got != want {
			t.Errorf("got %t for\n%s", got, readers)
		}
	}
}
