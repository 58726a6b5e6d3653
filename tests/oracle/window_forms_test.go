package oracle

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/offline"
	"github.com/weirstream/weir/topology"
)

// paddedEvents have a text v, which is long in some of them.
func paddedEvents(random *rand.Rand, longest int) []event {
	events := formsEvents(random)
	for _, e := range events {
		if e.fields != nil {
			e.fields["v"] = strings.Repeat("x", longest>>random.IntN(8)) + fmt.Sprint(random.IntN(3))
		}
	}
	return events
}

// Long texts make open panes leave the entry of their key, and many panes make sealed ones leave.
func TestHoppingFormsAgree(t *testing.T) {
	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		window := fmt.Sprintf("window: {size: %dms, every: %dms}, ", 9+200>>random.IntN(6), 2+random.IntN(7))
		events := paddedEvents(random, 700)
		expectEqualForms(t, events, 2,
			formsPipeline("", window+"aggregate: {n: count(), d: count_distinct(v), l: last(v), c: 'collect(id, 3)'}"),
			formsPipeline("", window+"aggregate: {l: last(v), m: min(v), d: count_distinct(v), f: first(id)}"))
		expectEqualForms(t, events, 2,
			formsPipeline("gone: t, ", window+"top: {n: 1, by: [v]}"), formsPipeline("", window+"top: {n: 3, by: [v]}"))
	})
}

func TestHoppingFormsEmitInTheSameOrder(t *testing.T) {
	pipeline := strings.Replace(formsPipeline("", "window: {size: 30ms, every: 7ms}, aggregate: {l: last(v)}"),
		"key: on", "key: v", 1)
	var results [2]rows
	for form := range results {
		job, err := offline.Start(offline.Options{
			Graph: compile(t, pipeline), Start: wallClock, Groups: 3, Partitions: topology.Partitions{}, FirstForms: form == 0,
		})
		must(t, err)
		send(t, job, paddedEvents(rand.New(rand.NewPCG(1, 2)), 700)...)
		job.End()
		must(t, job.Commit(t.Context()))
		results[form] = rows{}
		for _, r := range job.Output("out") {
			results[form]["all"] = append(results[form]["all"], string(r.Value))
		}
	}
	expect(t, "results", results[1], results[0])
}

// A list with ties is never kept as a short one, and has the same rows if no two ranks are equal.
// Long rows make a short list outgrow its entry.
func TestShortListsAgreeWithLongOnes(t *testing.T) {
	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		events, n := paddedEvents(random, 12_000>>random.IntN(4)), 1+random.IntN(14)
		emits := []string{"list", "changes"}[random.IntN(2)]
		var results [2]rows
		for i, ties := range []string{"row_number", "rank"} {
			top := fmt.Sprintf("top: {n: %d, by: [t %% 17 desc, id], ties: %s, output: %s}", n, ties, emits)
			job := start(t, formsPipeline("t: t, ", top), 1, nil)
			send(t, job, events...)
			job.End()
			must(t, job.Commit(t.Context()))
			results[i] = wholeRecords(job, "out", true)
		}
		expect(t, "results", results[0], results[1])
	})
}
