package dev

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/task"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestExplainUsesOnlyTheHeadersOfThisJob(t *testing.T) {
	o := Options{Inputs: map[string]*Input{"in": mustParse(t, File{Path: "f"}, "a\n\nb\nc\n\nd\n", 2)}}
	letter := func(pairs ...string) (r embedded.Record) {
		for pair := range slices.Chunk(pairs, 2) {
			r.Headers = append(r.Headers, embedded.Header{Key: pair[0], Value: []byte(pair[1])})
		}
		return r
	}
	old := []string{
		"weir.error", "old", "weir.operator", "a", "weir.topic", "in", "weir.partition", "1", "weir.offset", "1",
	}
	if got, ok := o.Explain(letter(old...)); !ok || got != (DeadLetter{Place: "f:6", Operator: "a", Reason: "old"}) {
		t.Errorf("got %+v, %v", got, ok)
	}
	if got, ok := o.Explain(letter(append(old, "weir.error", "new", "weir.operator", "b")...)); !ok ||
		got != (DeadLetter{Operator: "b", Reason: "new"}) {
		t.Errorf("a replayed dead letter: got %+v, %v", got, ok)
	}
	if got, ok := o.Explain(letter("h", "v")); ok {
		t.Errorf("an ordinary record: got %+v", got)
	}
}

// trial returns the arguments of Run for a pipeline from the source in to the operator last.
func trial(t *testing.T, source, operators string, in *Input, partitions int32) (Options, offline.Options) {
	t.Helper()
	c, err := config.Parse("p.yaml", []byte("version: 1\njob: j\nsources: {in: {topic: in, format: json, "+source+"}}\n"+
		"sinks: {out: {from: last, topic: out}}\noperators: {"+operators+"}\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Inputs: map[string]*Input{"in": in}, Outputs: []string{"out"}, Partitions: partitions}
	return o, offline.Options{Graph: c.Graph, Subtasks: 2}
}

func TestEmptyInputHasNoResults(t *testing.T) {
	in, err := Read(File{Path: os.DevNull}, 1)
	if err != nil || !slices.Equal(in.Warnings, []string{os.DevNull + ": the file has no records"}) {
		t.Fatalf("input %+v, error %v", in, err)
	}
	o, engine := trial(t, "", "last: {from: in, filter: n > 0}", in, 1)
	if result, err := Run(t.Context(), o, engine); err != nil || len(result.Records["out"]) > 0 {
		t.Errorf("result %+v, error %v", result, err)
	}
}

func TestResultsComePartitionByPartition(t *testing.T) {
	var text strings.Builder
	for i := range 100 {
		fmt.Fprintf(&text, "{\"k\":%d}\n", i%10)
	}
	in := mustParse(t, File{Path: "f"}, text.String(), 3)
	o, engine := trial(t, "", "last: {from: in, key: k, aggregate: {n: count()}}", in, 3)
	result, err := Run(t.Context(), o, engine)
	if err != nil || len(result.Records["out"]) != 100 {
		t.Fatalf("result %+v, error %v", result, err)
	}
	seen, partition := map[string]int{}, int32(0)
	for _, r := range result.Records["out"] {
		seen[string(r.Key)]++
		if want := fmt.Sprintf(`{"n":%d}`, seen[string(r.Key)]); string(r.Value) != want ||
			r.Partition < partition || r.Partition != embedded.PartitionOf(r.Key, 3) {
			t.Fatalf("after partition %d: %s %s in partition %d, want %s", partition, r.Key, r.Value, r.Partition, want)
		}
		partition = r.Partition
	}
}

func TestThePlaceOfAFailureDoesNotComeFromItsText(t *testing.T) {
	o := Options{Inputs: map[string]*Input{"in": mustParse(t, File{Path: "f"}, "a\nb\n", 1)}}
	quoted := errors.New("offset 0 of in-0")
	if got := o.Failure(quoted).Place; got != "" {
		t.Errorf("an error without a record is placed at %s", got)
	}
	if got := o.Failure(&task.RecordError{Source: "in", Topic: "in", Offset: 1, Cause: quoted}).Place; got != "f:2" {
		t.Errorf("got %q, want f:2", got)
	}
}

func TestTheSuggestedDisorderCoversTheEndOfALongFile(t *testing.T) {
	at := func(seconds, count int) string {
		return strings.Repeat(fmt.Sprintf("{\"t\":%d}\n", 1767225600000+seconds*1000), count)
	}
	in := mustParse(t, File{Path: "f"}, at(600, 1)+at(595, 100)+at(600, 5000)+at(0, 100), 1)
	o, engine := trial(t, "time: {from: t, disorder: 1s}, on_late: drop",
		"last: {from: in, key: 1, window: {size: 1m}, aggregate: {n: count()}}", in, 1)
	result, err := Run(t.Context(), o, engine)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(result.Summary); !strings.Contains(got, "disorder to 10m instead of 1s to cover 99.9%") {
		t.Error(got)
	}
}

func TestDeadLettersHaveTheHeadersOfARealJob(t *testing.T) {
	in := mustParse(t, File{Path: "f"}, "no JSON", 1)
	o, engine := trial(t, "on_error: dead_letter, dead_letter: dead", "last: {from: in, filter: n > 0}", in, 1)
	o.Outputs = append(o.Outputs, "dead")
	result, err := Run(t.Context(), o, engine)
	if err != nil || len(result.Records["dead"]) != 1 {
		t.Fatalf("result %+v, error %v", result, err)
	}
	for _, name := range []string{"weir.job", "weir.topic_id"} {
		if !slices.ContainsFunc(result.Records["dead"][0].Headers, func(h embedded.Header) bool { return h.Key == name }) {
			t.Errorf("the header %s is missing", name)
		}
	}
}
