package everyday

import (
	"bytes"
	"iter"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

func TestEveryScriptGivesRows(t *testing.T) {
	in := newInput(t, 1500, 1)
	records := map[string][]record.Record{}
	for _, input := range topics {
		records[input.name] = slices.Collect(in.records(t, input))
	}

	scripts, steady := readScripts(t), newInput(t, perMaker, 1)
	for _, input := range steadyTopics {
		records[input.name] = slices.Collect(steady.records(t, input))
	}
	for _, name := range []string{"join", "count", "deduplication"} {
		scripts = append(scripts, readScript(t, "steady/"+name+".sql", steadyTopics))
	}

	for _, s := range scripts {
		t.Run(s.name, func(t *testing.T) {
			job := startOffline(t, s.statements("127.0.0.1:1", in.registry, "job"))
			for _, name := range s.topicNames() {
				for _, r := range records[name] {
					_, err := job.Append(name, r)
					must(t, err)
				}
			}
			must(t, job.Finish(t.Context()))

			if len(s.outputs) == 0 {
				t.Error("the script has no table of results")
			}
			for _, o := range s.outputs {
				if len(o.finalRows(t, keysAndValues(job.Output("job"+o.suffix())))) == 0 {
					t.Errorf("%s gets no rows", o.name)
				}
			}
		})
	}
}

func startOffline(t *testing.T, statements []string) *offline.Job {
	c, err := config.Parse("job.sql", []byte("SET 'pipeline.name' = 'everyday';\n"+strings.Join(statements, ";\n")), nil)
	must(t, err)
	t.Cleanup(c.CloseSchemas)
	must(t, c.LoadSchemas(t.Context(), slog.New(slog.DiscardHandler)))

	job, err := offline.Start(offline.Options{Graph: c.Graph, Start: start.AddDate(1, 0, 0), Retries: true})
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func keysAndValues(records []record.Record) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for _, r := range records {
			if !yield(r.Key, r.Value) {
				return
			}
		}
	}
}

// A renamed script must not move between the groups unnoticed.
func TestTheSameScriptsStayAside(t *testing.T) {
	var got []string
	for _, s := range readScripts(t) {
		if s.group() == "aside" || s.group() == "long-aside" {
			got = append(got, s.name)
		}
	}

	if !slices.Equal(got, aside) {
		t.Errorf("these scripts are set aside: %v, want %v", got, aside)
	}
}

func TestTheInputRepeats(t *testing.T) {
	in := newInput(t, 1000, 4)
	for _, input := range topics {
		if !reflect.DeepEqual(slices.Collect(in.records(t, input)), slices.Collect(in.records(t, input))) {
			t.Errorf("two runs give different records for %s", input.name)
		}
	}
}

func TestWhichOutputsAreEqual(t *testing.T) {
	// An output is records with one key, separated by spaces. A dash is a tombstone.
	for _, c := range []struct {
		a, b           string
		updates, equal bool
	}{
		{a: `{"n":[1.2E+2],"s":"é"}`, b: `{"s":"\u00e9","n":[120.00]}`, equal: true},
		{a: `{"double":0.6000000000000001}`, b: `{"double":0.6}`, equal: true},
		{a: `{"double":0.6000000001}`, b: `{"double":0.6}`},
		{a: `{"n":0.60000000000000000001}`, b: `{"n":0.6}`},
		{a: `{"n":1}`, b: `{"n":"1"}`},
		{a: `{"n":null}`, b: `{}`},
		{a: `{"n":1} {"n":1}`, b: `{"n":1}`},
		{a: `{"n":1} {"n":2}`, b: `{"n":2} {"n":1}`, equal: true},
		{a: `{"n":1} {"n":2}`, b: `{"n":2} {"n":1}`, updates: true},
		{a: `{"n":1} -`, b: ``, updates: true, equal: true},
	} {
		o := output{updates: c.updates, doubles: []string{"double"}}
		digestOf := func(output string) string {
			var records []record.Record
			for value := range bytes.FieldsSeq([]byte(output)) {
				if string(value) == "-" {
					value = nil
				}
				records = append(records, record.Record{Value: value})
			}
			return digest(o.finalRows(t, keysAndValues(records)))
		}
		if equal := digestOf(c.a) == digestOf(c.b); equal != c.equal {
			t.Errorf("%+v: equal is %v", c, equal)
		}
	}
}
