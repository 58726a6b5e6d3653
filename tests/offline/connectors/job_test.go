package connectors

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parse(pipeline string) (*config.Config, error) {
	return config.Parse("p.yaml", []byte("{version: 1, job: j, "+pipeline+"}"), nil)
}

func graph(t *testing.T, pipeline string) *topology.Graph {
	t.Helper()
	c, err := parse(pipeline)
	must(t, err)
	return c.Graph
}

// refused checks that each pipeline is invalid. A key of cases replaces the $ of template.
func refused(t *testing.T, template string, cases map[string]string) {
	t.Helper()
	for part, want := range cases {
		if _, err := parse(strings.Replace(template, "$", part, 1)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", part, err, want)
		}
	}
}

// job reads the topic in, and writes dead letters to the topic dead.
type job struct {
	*offline.Job
	t *testing.T
}

func start(t *testing.T, o offline.Options) job {
	t.Helper()
	j, err := offline.Start(o)
	must(t, err)
	return job{j, t}
}

// send commits values with the key k. The value - is a tombstone.
func (j job) send(values ...string) {
	j.t.Helper()
	for _, value := range values {
		r := record.Record{Key: []byte("k")}
		if value != "-" {
			r.Value = []byte(value)
		}
		_, err := j.Append("in", r)
		must(j.t, err)
		must(j.t, j.Commit(j.t.Context()))
	}
}

func (j job) expect(topic string, want ...string) {
	j.t.Helper()
	var got []string
	for _, r := range j.Output(topic) {
		if r.Value == nil {
			r.Value = []byte("-")
		}
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		j.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func (j job) expectErrors(want ...string) {
	j.t.Helper()
	var got []string
	for _, r := range j.Output("dead") {
		got = append(got, fmt.Sprintf("%s", r.Headers))
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		j.t.Errorf("the dead letters have %q, want %q", got, want)
	}
}
