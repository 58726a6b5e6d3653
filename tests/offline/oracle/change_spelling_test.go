package oracle

import (
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

// alternatives matches «ONE¦OTHER».
var alternatives = regexp.MustCompile(`«(.*?)¦(.*?)»`)

// bothSpellings returns changePipeline with the first and with the second of all alternatives. The
// source b declares its fields.
func bothSpellings(operators string) [2]string {
	text := strings.Replace(changePipeline(operators), "topic: b,",
		"topic: b, fields: {t: int, v: int, k: string, o: any},", 1)
	return [2]string{alternatives.ReplaceAllString(text, "$1"), alternatives.ReplaceAllString(text, "$2")}
}

var respelledPipelines = map[string]string{
	"aggregate": `s: {from: a, filter: '«v > 1 and k != "x"¦(v>1) && k != ''x''»'}; ` +
		`out: {from: s, key: «k¦value.k», ttl: «1d¦24h», aggregate: {n: 'sum(«v¦ value["v"] »)', p: ` +
		`'percentile(«v+1¦v + 1», 50)'}}`,
	"declared key": `out: {from: b, key: «k¦value.k», aggregate: {n: count()}}`,
	"list as key":  `out: {from: a, key: '«[k, v > 2 or v < 1]¦[k,v>2||v<1]»', aggregate: {n: count()}}`,
	"decimal key":  `out: {from: a, key: «decimal(v)*1.5¦decimal(value.v) * 1.5», aggregate: {n: count()}}`,
	"keys upstream": `l: {from: a, key: «k¦value.k», filter: 'true'}; r: {from: b, key: «v%2¦v % 2», filter: 'true'}; ` +
		`out: {from: [l, r], key: key, aggregate: {n: count()}}`,
	"computed key": `s: {from: a, set: {w: «v%3¦v % 3»}}; f: {from: s, flat_map: '«[{w: w}]¦[{"w": w}]»'}; ` +
		`«m¦renamed»: {from: f, map: {x: «w¦value.w», y: «value.w¦w»}}; out: {from: «m¦renamed», key: ` +
		`«x+y¦x + value.y», aggregate: {n: count()}}`,
	"named key": `w: {from: a, key: «k¦value.k», aggregate: {n: count()}}; out: {from: w, key: ` +
		`«k¦key», aggregate: {n: sum(n)}}`,
	"window and top": `w: {from: a, key: k, window: {size: «1s¦1000ms»}, aggregate: {n: count(), s: sum(«v¦value.v»)}}; ` +
		`u: {from: w, key: «window_end%2¦window_end % 2», window: {size: «1m¦60s»}, top: {n: 2, by: ` +
		`[«n¦value.n» desc, «s¦(s)», k]}}; ` +
		`out: {from: u, key: «len(top)¦len( top )», aggregate: {best: last(top)}}`,
	"sessions": `r: {from: a, route: {big: «v>2¦v > 2», _rest: 'true'}}; ` +
		`out: {from: r.big, key: «k¦(k)», window: {gap: «1s¦1000ms»}, aggregate: {n: last(«v¦value.v»)}}`,
	"deduplicate": `s: {from: a, map: {w: «v¦value.v»}}; out: {from: s, key: «w¦value.w», deduplicate: ` +
		`{within: «2s¦2000ms»}}`,
	"interval join": `l: {from: a, set: {w: «v*2¦v * 2»}}; r: {from: b, set: {w: «v*3¦v * 3»}}; out: {from: ` +
		`l, key: «k¦value.k», ` +
		`join: {with: r, key: «value.k¦k», between: [«-1s, 2s¦-1000ms, 2000ms»], select: {n: ` +
		`'«left.w+right.w¦left["w"] + right.w»'}}}`,
	"calendar day": `out: {from: a, key: k, window: {size: «1d¦24h», zone: Europe/Berlin}, aggregate: {n: count()}}`,
	"lookup":       `r: {from: p, map: {w: «v¦value.v»}}; out: {from: a, key: «k¦value.k», join: {with: r, at: as_of}}`,
	"join of tables": `out: {from: p, key: «k¦value.k», join: {with: q, select: {n: ` +
		`«left.v+right.v¦(left.v + right.v)»}}}`,
	"table aggregate": `r: {from: p, filter: «v>1¦v > 1»}; out: {from: r, key: «v%2¦v % 2», aggregate: ` +
		`{n: sum(«v¦value.v»)}}`,
}

func TestRespelledPipelinesContinue(t *testing.T) {
	for name, operators := range respelledPipelines {
		t.Run(name, func(t *testing.T) {
			forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
				events := changeEvents(random)
				spelled := bothSpellings(operators)
				want := runInParts(t, events, spelled[0]).Output("to_out")
				got := runInParts(t, events, spelled[0], spelled[1], spelled[0]).Output("to_out")
				if len(want) == 0 {
					t.Fatal("the pipeline has no results")
				}
				texts := [2]rows{{}, {}}
				for _, r := range got {
					texts[0].add(string(r.Key), string(r.Value))
				}
				for _, r := range want {
					texts[1].add(string(r.Key), string(r.Value))
				}
				expect(t, "results", texts[0], texts[1])
			})
		})
	}
}

// changeEvents returns events for all sources of changePipeline, in the order of their times.
func changeEvents(random *rand.Rand) []event {
	var events []event
	for _, source := range []string{"a", "b", "p", "q"} {
		for at := range int64(30) {
			e := timedEvent(source, 300*at, random.IntN(9))
			e.key = string(rune('k' + random.IntN(3)))
			e.fields["k"], e.due = e.key, at
			events = append(events, e)
		}
	}
	return inOrder(events)
}

// runInParts gives each pipeline an equal part of the events, and the state of the one before it.
// Each restart also changes the number of key groups.
func runInParts(t *testing.T, events []event, pipelines ...string) *offline.Job {
	t.Helper()
	job := start(t, pipelines[0], 2, nil)
	for i, pipeline := range pipelines {
		if i > 0 {
			must(t, job.Commit(t.Context()))
			o := job.Options()
			o.Graph, o.Subtasks, o.Groups = compile(t, pipeline), 1+i, 4+2*i
			must(t, job.Restart(o))
		}
		send(t, job, events[i*len(events)/len(pipelines):(i+1)*len(events)/len(pipelines)]...)
	}
	job.End()
	must(t, job.Commit(t.Context()))
	return job
}

func TestRespellingIsReportedAsNoChange(t *testing.T) {
	for name, operators := range respelledPipelines {
		spelled := bothSpellings(operators)
		for i, now := range spelled {
			got := comparePipelines(t, spelled[1-i], now)
			for j, want := range comparePipelines(t, now, now) {
				if got[j].From != "" && !reflect.DeepEqual(got[j].Changes, want.Changes) {
					t.Errorf("%s: %v, want %v", name, got[j].Changes, want.Changes)
				}
			}
		}
	}
}

func TestSimilarSpellingsWithOtherMeaningsAreRefused(t *testing.T) {
	// The operator side is only respelled, and must keep its state beside each refusal.
	const side, count = `side: {from: a, key: «v¦value.v», aggregate: {n: count()}}; `, `, aggregate: {n: count()}}`
	for name, operators := range map[string]string{
		"an attribute":       `out: {from: a, key: «timestamp¦value.timestamp»` + count,
		"the key":            `out: {from: a, key: «key¦value.key»` + count,
		"a float":            `out: {from: a, key: «v * 1¦v * 1.0»` + count,
		"an optional member": `out: {from: a, key: '«o.k¦o?.k»'` + count,
		"the machine":        `out: {from: b, key: '«[v]¦[value.v]»'` + count,
		"a part of the key":  `out: {from: a, key: «v > 1 or v < 0¦v>1»` + count,
		"another column": `m: {from: a, map: {x: «k¦v», y: «v¦value.k»}}; out: {from: m, key: ` +
			`«x¦value.x»` + count,
		"a direction":                 `out: {from: a, key: k, top: {n: 1, by: [«v desc¦value.v»]}}`,
		"a direction after a comment": `out: {from: a, key: k, top: {n: 1, by: ['«v // desc¦v»']}}`,
		"a member called value": `j: {from: b, key: k, join: {with: p, select: {x: «right.v¦right.value.v»}}}; ` +
			`out: {from: j, key: x` + count,
		"a month":            `out: {from: a, key: k, window: {size: «1mo¦30d»}` + count,
		"a duration as text": `out: {from: a, key: 'k + "«1m¦60s»"'` + count,
	} {
		spelled := bothSpellings(side + operators)
		for i, now := range spelled {
			losses := "\n" + lossesOf(comparePipelines(t, spelled[1-i], now))
			if !strings.Contains(losses, "\nout") || strings.Contains(losses, "\nside") {
				t.Errorf("%s: the losses are %q, want those of out and not those of side", name, losses)
			}
		}
	}
}

func TestSpellingsThatChangeStoredBytesAreMigrated(t *testing.T) {
	for name, operators := range map[string]string{
		"the type of a column": `m: {from: b, map: {x: «v¦value.v»}}; out: {from: m, key: key, top: {n: 1, by: [x]}}`,
		"the type of a state":  `out: {from: b, key: k, window: {size: 1s}, aggregate: {n: count_distinct(«v¦value.v»)}}`,
		"a key that top carries": `w: {from: a, key: «k¦value.k», aggregate: {n: count()}}; out: {from: w, key: ` +
			`n, top: {n: 1, by: [n]}}`,
	} {
		spelled := bothSpellings(operators)
		for i, now := range spelled {
			if out := transitionOf(comparePipelines(t, spelled[1-i], now), "out"); !topology.Rewrites(out) {
				t.Errorf("%s: %v", name, out.Changes)
			}
		}
	}
}

// The sketch does not depend on the percentile, so the new percentile covers the earlier records too.
func TestChangedPercentileCoversEarlierRecords(t *testing.T) {
	forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
		events := changeEvents(random)
		both := bothSpellings(`out: {from: a, key: «k¦value.k», aggregate: {n: count(), p: 'percentile(t, «50¦90»)'}}`)
		last := func(pipelines ...string) rows {
			results := output(t, runInParts(t, events, pipelines...), "to_out")
			for key, list := range results {
				results[key] = list[len(list)-1:]
			}
			return results
		}
		for i := range events { // one key, so that it has records in both parts
			events[i].fields["k"] = "k"
		}
		want := last(both[1])
		if reflect.DeepEqual(last(both[0]), want) {
			t.Fatal("both percentiles are equal")
		}
		expect(t, "results", last(both[0], both[1]), want)
	})
}

// In each pipeline, the key of out follows from the column x of m.
var pathsOfAKey = map[string]string{
	"map":         `o: {from: m, map: {y: x + 1}}; out: {from: o, key: y`,
	"set":         `o: {from: m, set: {y: x}, drop: [x]}; out: {from: o, key: y`,
	"member":      `j: {from: m, map: '{x: x}'}; o: {from: j, set: {c.y: x}}; out: {from: o, key: c.y`,
	"flat_map":    `o: {from: m, flat_map: '[{y: x}]'}; out: {from: o, key: y`,
	"earlier key": `o: {from: m, key: x, filter: 'true'}; out: {from: o, key: key`,
	"named key":   `o: {from: m, key: x, map: {y: '1'}}; out: {from: o, key: x + "!"`,
	"whole row":   `out: {from: m, key: value`,
	"branch":      `o: {from: m, route: {hit: 'true'}}; out: {from: o.hit, key: x`,
	"union":       `o: {from: a, map: {k: k, x: k}}; out: {from: [o, m], key: x`,
	"aggregate":   `o: {from: m, key: k, aggregate: {y: max(x) + count()}}; out: {from: o, key: y`,
	"over":        `o: {from: m, key: k, over: {select: {y: sum(x).rows(2)}}}; out: {from: o, key: y`,
	"top":         `o: {from: m, key: k, top: {n: 1, by: [k]}}; out: {from: o, key: 'top[0].x'`,
	"whole side":  `o: {from: m, key: k, join: {with: p, at: as_of}}; out: {from: o, key: left.x`,
	"right side": `o: {from: b, key: k, join: {with: m, key: k, between: [0s, 1s], select: {y: right.x}}}; ` +
		`out: {from: o, key: y`,
	"key of a side": `j: {from: m, key: x, map: '{k: k}'}; ` +
		`o: {from: j, key: k, join: {with: p, at: as_of, select: {y: left.x}}}; out: {from: o, key: y`,
	"match": `o: {from: m, key: k, match: {pattern: A B, within: 1m, define: {A: 'true', B: 'true'}, ` +
		`select: {y: last(A.x)}}}; out: {from: o, key: y`,
}

func TestAKeyIsFollowedThroughEachVerb(t *testing.T) {
	for name, path := range pathsOfAKey {
		t.Run(name, func(t *testing.T) {
			for column, changed := range map[string]bool{"«v¦value.v»": false, "«v¦t»": true} {
				both := bothSpellings("m: {from: a, map: {k: k, x: " + column + "}}; " + path + ", aggregate: {n: count()}}")
				if out := transitionOf(comparePipelines(t, both[0], both[1]), "out"); out.KeyChanged != changed {
					t.Errorf("with %s: %v", column, out.Changes)
				}
			}
		})
	}
}

func TestAnAggregateContinuesWhenItsKeyLosesItsName(t *testing.T) {
	forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
		events := changeEvents(random)
		both := bothSpellings(`out: {from: a, key: «k¦value.k», aggregate: {n: sum(v)}}; ` +
			`best: {from: out, key: n, top: {n: 1, by: [n]}}`)
		got, want := runInParts(t, events, both[0], both[1]), runInParts(t, events, both[1])
		expect(t, "results", output(t, got, "to_out"), output(t, want, "to_out"))
	})
}

func TestAChangeTellsWhetherItsStepIsUnchanged(t *testing.T) {
	both := bothSpellings(`same: {from: a, filter: «v>1¦v > 1»}; other: {from: a, filter: «v > 1¦v > 2»}; ` +
		`kept: {from: same, key: k, aggregate: {n: count()}}; out: {from: other, key: k, aggregate: {n: count()}}`)
	list := comparePipelines(t, both[0], both[1])
	for name, want := range map[string][2]bool{
		"same": {true, true}, "other": {false, true}, "kept": {true, false}, "out": {false, false},
	} {
		if c := transitionOf(list, name).Changes[0]; [2]bool{c.Unchanged, c.Stateless} != want {
			t.Errorf("got %#v, want %v", c, want)
		}
	}
}
