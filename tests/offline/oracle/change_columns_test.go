package oracle

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology"
)

func TestReorderedColumnsAreMatchedByName(t *testing.T) {
	// The rows have nulls and texts, and more columns than one byte has bits.
	const (
		wide = `t: t, c: 1.5, d: 'true', e: nil, f: '[v]', g: decimal(v), s: string(v)`
		m    = `m: {from: a, map: {«v: v, z: nil, ` + wide + `¦z: nil, ` + wide + `, v: v»}}; out: {from: m, key: key, `
	)
	for name, operators := range map[string]string{
		"aggregate":       m + `aggregate: {n: sum(v), row: last(value)}}`,
		"top":             m + `top: {n: 50, by: [«v¦value.v» desc]}}`,
		"top of sessions": m + `window: {gap: 1s}, top: {n: 50, by: [v desc]}}`,
		"top behind a window": `w: {from: a, key: k, window: {size: 1s}, aggregate: {«s: sum(v), n: count()¦n: ` +
			`count(), s: sum(v)»}}; ` +
			`out: {from: w, key: k, window: {size: 1h}, top: {n: 3, by: [s desc]}}`,
	} {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
				events, both := changeEvents(random), bothSpellings(operators)
				for i := range both { // more records wait for the watermark
					both[i] = strings.ReplaceAll(both[i], "disorder: 0s", "disorder: 2s")
				}
				want := output(t, runInParts(t, events, both[0]), "to_out")
				if len(want) == 0 {
					t.Fatal("the pipeline has no results")
				}
				expect(t, "results", output(t, runInParts(t, events, both[0], both[1], both[0]), "to_out"), want)
			})
		})
	}
}

func TestReorderedColumnsHideNoOtherChange(t *testing.T) {
	const swapped, ranked = `map: {«x: v, y: t¦y: t, x: v»}}; `, `out: {from: m, key: key, top: {n: 1, by: [x]}}`
	for refusal, operators := range map[string]string{
		"x was string and is now int": `m: {from: a, map: {«x: string(v), y: t¦y: t, x: int(v)»}}; ` + ranked,
		"and how they are read": `m: {from: a, map: {«x: v¦x: v * 100, y: t»}}; out: {from: m, key: ` +
			`key, aggregate: {n: sum(«x¦x / 100»)}}`,
		"records are computed": `m: {from: a, map: {x: v«¦, y: t»}}; j: {from: m, key: key, join: {with: p}}; ` +
			`out: {from: j, key: key, aggregate: {n: sum(left.«x¦y»)}}`,
		`top.by was "x"`:                `m: {from: a, ` + swapped + strings.Replace(ranked, "[x]", "[«x¦y»]", 1),
		"the key is now y":              `m: {from: a, ` + swapped + strings.Replace(ranked, "key: key", "key: «x¦y»", 1),
		`now "the fields y any, x any"`: `m: {from: p, ` + swapped + strings.Replace(ranked, "top", "table: false, top", 1),
	} {
		both := bothSpellings(operators)
		if losses := lossesOf(comparePipelines(t, both[0], both[1])); !strings.Contains(losses, refusal) {
			t.Errorf("the losses are %q, want %q", losses, refusal)
		}
	}
}

func TestKeyWithComputedColumnNameDependsOnAllColumns(t *testing.T) {
	const (
		changed = `m: {from: a, map: {x: «v¦t», c: k}}; `
		same    = `m: {from: a, map: {x: «v¦value.v», c: k}}; `
		count   = `, aggregate: {n: count()}}`
	)
	for operators, refused := range map[string]bool{
		changed + `out: {from: m, key: 'value[c]'` + count:                                      true,
		changed + `out: {from: m, key: 'value[«c¦ c »]'` + count:                                true,
		changed + `s: {from: m, map: {y: 'value[c]'}}; out: {from: s, key: y` + count:           true,
		changed + `out: {from: b, key: k, join: {with: m, key: 'value[c]', between: [0s, 1s]}}`: true,
		changed + `out: {from: m, key: 'value["c"]'` + count:                                    false,
		changed + `out: {from: m, key: c, aggregate: {n: 'sum(value[c])'}}`:                     false,
		same + `s: {from: m, filter: x > «1¦2»}; out: {from: s, key: 'value[c]'` + count:        false,
	} {
		both := bothSpellings(operators)
		losses := lossesOf(comparePipelines(t, both[0], both[1]))
		if strings.Contains(losses, "out: incompatible, its state is keyed by") != refused {
			t.Errorf("%s: the losses are %q", operators, losses)
		}
	}
}

func TestReorderedColumnsRefuseInFlightRows(t *testing.T) {
	var plans [2]*topology.Plan
	for i, pipeline := range bothSpellings(`m: {from: a, map: {«x: v, y: t¦y: t, x: v»}}; out: {from: m, key: ` +
		`«x¦(x)», top: {n: 1, by: [y]}}`) {
		g, partitions := compile(t, pipeline), topology.Partitions{}
		for _, topic := range slices.Concat(g.Topics()) {
			partitions[topic] = 2
		}
		var err error
		plans[i], err = topology.NewPlan(g, partitions, 2)
		must(t, err)
	}
	step := slices.IndexFunc(plans[0].Steps, func(s topology.Step) bool { return s.Name == "out" })
	stored := plans[0].Destinations([]topology.Target{{Kind: topology.ToStep, Index: step}})[0]
	for i, p := range plans {
		name, _ := p.MatchInFlight(plans[0].Blueprint())(stored)
		if _, ok := p.Destination(name); ok != (i == 0) {
			t.Errorf("plan %d takes the rows for %s: %t", i, name, ok)
		}
	}
}
