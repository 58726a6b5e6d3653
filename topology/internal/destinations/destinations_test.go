package destinations_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

type queue struct {
	name   string
	fields int
}

func (q queue) Describe() destination.Target {
	return destination.Target{Summary: fmt.Sprint(q.name, " with ", q.fields, " fields")}
}

func withQueue() *topology.Registry {
	return (*topology.Registry)(dag.RegistryWithKind(kind.Kind{
		Property: verb.Property{Name: "queue", Form: verb.Section, Doc: "Writes a queue.", Keys: []verb.Property{
			{Name: "name", Required: true, Doc: "The queue."},
			{Name: "url", Required: true, Secret: true, Doc: "The server."},
		}},
		Address: []string{"url"},
		Compile: func(_ *kind.Compiler, given verb.Arg, sink *kind.Sink) kind.Compiled {
			return queue{given.Get("name").Text, len(sink.Types.Fields)}
		},
	}))
}

func pipeline(sinkKeys string) []byte {
	return []byte(`{version: 1, job: j, sources: {in: {topic: in, format: json, fields: {a: int, b: int}}},
sinks: {out: {from: in, topic: out, ` + sinkKeys + `}}}`)
}

func TestADestinationNeedsOnlyItsRegistration(t *testing.T) {
	c, err := config.ParseWith("p.yaml", pipeline("queue: {name: q, url: u}"), withQueue())
	if err != nil {
		t.Fatal(err)
	}

	sinks := c.Graph.ReadingBack()
	if len(sinks) != 1 {
		t.Fatalf("%d sinks read their topic back", len(sinks))
	}
	if got := topology.DestinationOf(sinks[0]); got.Key != "queue" || got.Summary != "q with 2 fields" {
		t.Errorf("got %+v", got)
	}
	if !strings.Contains(config.ReferenceWith(withQueue()), "Writes a queue.") {
		t.Error("the reference lacks the destination")
	}
}

func TestARegisteredDestinationGetsTheCommonChecks(t *testing.T) {
	for keys, want := range map[string]string{
		"queue: {name: q}":        "queue.url: is missing",
		"queue: {nme: q, url: u}": "did you mean name?",
		`queue: {name: q, url: u}, files: {path: "file:///x"}`: "move files or queue to a second sink",
	} {
		_, err := config.ParseWith("p.yaml", pipeline(keys), withQueue())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", keys, err, want)
		}
	}
}

func TestATrialRunOmitsARegisteredDestination(t *testing.T) {
	file := filepath.Join(t.TempDir(), "p.yaml")
	if err := os.WriteFile(file, pipeline(`queue: {name: q, url: "${UNSET_QUEUE_URL}"}`), 0o600); err != nil {
		t.Fatal(err)
	}

	local, err := config.LoadLocalWith(file, withQueue())
	if err != nil {
		t.Fatal(err)
	}
	if len(local.Config.Graph.ReadingBack()) > 0 {
		t.Errorf("the trial has the destination:\n%s", local.File)
	}
}

func TestADestinationOutlastsTheRegistrationOfFunctions(t *testing.T) {
	registry, err := withQueue().WithFunctions()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := config.ParseWith("p.yaml", pipeline("queue: {name: q, url: u}"), registry); err != nil {
		t.Error(err)
	}
}
