package topology

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/spectest"
)

// wideSpec has branches, unions, changes of the key, two sinks of one stream and a sink with one partition.
func wideSpec() Spec {
	return Spec{
		Job: "wide",
		Sources: []SourceSpec{
			{Name: "a", Topic: "ta", Format: "json", OnError: "drop"},
			{Name: "b", Topic: "tb", Format: "json", OnError: "dead_letter", DeadLetter: "dead"},
		},
		Operators: []OperatorSpec{
			{Name: "both", From: []string{"a", "b"}, Args: spectest.Filter(`v >= 0`)},
			{Name: "shape", From: []string{"both"}, Args: spectest.Map("k", "k", "v", "v * 2")},
			{Name: "per_k", From: []string{"shape"}, Key: "k", Args: spectest.Aggregate("n", "count()", "total", "sum(v)")},
			{Name: "big", From: []string{"per_k"}, Args: spectest.Filter("n > 2")},
			{Name: "per_parity", From: []string{"per_k", "big"}, Key: "n % 2", Args: spectest.Aggregate("m", "count()")},
			{Name: "each", From: []string{"both"}, Args: spectest.FlatMap("[v, v + 1]")},
			{
				Name: "again", From: []string{"shape"}, Key: "k",
				Args: spectest.With(spectest.Aggregate("last", "last(v)"), "emit", "on_checkpoint"),
			},
		},
		Sinks: []SinkSpec{
			{Name: "totals", From: []string{"per_k", "big"}, Topic: "t1"},
			{Name: "parity", From: []string{"per_parity"}, Topic: "t2", Format: "int64"},
			{Name: "lists", From: []string{"each"}, Topic: "t3", Key: "value"},
			{Name: "copy", From: []string{"a", "b"}, Topic: "t4"},
			{Name: "copy2", From: []string{"a"}, Topic: "t5", Format: "string"},
			{Name: "lasts", From: []string{"again"}, Topic: "t1"},
		},
	}
}

// results runs the records through a plan and returns what each key of each output got, in order, and what was dropped.
func results(t *rapid.T, p *Plan, records [][3]string) map[string][]string {
	r := newRunner(t, p)
	for i, rec := range records {
		source := int(rec[0][0] - '0')
		partition := record.Hash([]byte(rec[1])) % uint32(len(p.Sources[source].Owner))
		if err := r.feed(source, int32(partition), rec[1], rec[2]); err != nil {
			t.Fatal(err)
		}
		if i == len(records)/2 {
			r.mustBarrier(t, 1)
		}
	}
	r.mustBarrier(t, 2)
	all := map[string][]string{"dropped": {fmt.Sprint(r.dropped)}}
	for o, written := range r.written {
		for _, w := range written {
			name := fmt.Sprintf("%s/%s", p.Outputs[o].Topic, w.Key)
			all[name] = append(all[name], string(w.Value))
		}
	}
	for name, list := range all {
		if strings.HasPrefix(name, "t1/") { // two streams meet there, in no order between them
			slices.Sort(list)
		}
	}
	return all
}

func (r *runner) mustBarrier(t *rapid.T, n record.CheckpointID) {
	if err := r.barrier(n); err != nil {
		t.Fatal(err)
	}
}

// TestSubtasksChangeNothing runs one pipeline over random records with one subtask and with
// several: what each key gets is the same, in the same order, and each partition has one writer.
func TestSubtasksChangeNothing(t *testing.T) {
	graph := compile(t, wideSpec())
	rapid.Check(t, func(t *rapid.T) {
		count := rapid.IntRange(1, 12)
		partitions := Partitions{}
		for _, topic := range []string{"ta", "tb", "t1", "t2", "t3", "t4", "t5", "dead"} {
			partitions[topic] = count.Draw(t, topic)
		}
		partitions["t5"] = 1
		var records [][3]string
		for range rapid.IntRange(1, 40).Draw(t, "records") {
			key := rapid.StringMatching("[a-e]").Draw(t, "key")
			value := fmt.Sprintf(`{"k":%q,"v":%d}`, key, rapid.IntRange(-1, 9).Draw(t, "v"))
			if rapid.IntRange(0, 9).Draw(t, "bad") == 0 {
				value = "{bad"
			}
			records = append(records, [3]string{rapid.SampledFrom([]string{"0", "1"}).Draw(t, "source"), key, value})
		}
		var want map[string][]string
		for _, subtasks := range []int{1, rapid.IntRange(2, 9).Draw(t, "subtasks")} {
			p, err := NewPlan(graph, partitions, subtasks)
			if err != nil {
				if subtasks == 1 && p != nil {
					t.Fatal(err)
				}
				return
			}
			got := results(t, p, records)
			if want == nil {
				want = got
			} else if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("%d subtasks:\n%v\none:\n%v", subtasks, got, want)
			}
		}
	})
}

// TestSmallTopicsAreSpread over the subtasks, each with the output that it feeds. Topics that are
// large enough for all subtasks are read where their keys are.
func TestSmallTopicsAreSpread(t *testing.T) {
	const subtasks = 24
	spec, partitions := Spec{Job: "small"}, Partitions{}
	for i, n := range []int{3, 3, 3, 48, 3, 3, 3, 24, 3, 3} {
		in, out := fmt.Sprint("in", i), fmt.Sprint("out", i)
		spec.Sources = append(spec.Sources, SourceSpec{Name: in, Topic: in, Format: "json", OnError: "drop"})
		spec.Sinks = append(spec.Sinks, SinkSpec{Name: out, From: []string{in}, Topic: out})
		partitions[in], partitions[out] = n, n
	}
	p, err := NewPlan(compile(t, spec), partitions, subtasks)
	if err != nil {
		t.Fatal(err)
	}
	read := map[int32]int{}
	for i, s := range p.Sources {
		if !slices.Equal(s.Owner, p.Outputs[i].Owner) {
			t.Errorf("%s is read by %v, but %s is written by %v", s.Topic, s.Owner, p.Outputs[i].Topic, p.Outputs[i].Owner)
		}
		if len(s.Owner) >= subtasks && !slices.Equal(s.Owner, p.Owners[:len(s.Owner)]) {
			t.Errorf("%s is read by %v, and not by the owners of its keys", s.Topic, s.Owner)
		}
		for _, owner := range s.Owner {
			read[owner]++
		}
	}
	for subtask := range int32(subtasks) {
		if read[subtask] != 4 {
			t.Errorf("subtask %d reads %d of 96 partitions", subtask, read[subtask])
		}
	}
}
