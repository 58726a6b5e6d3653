package bounded

import (
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

func TestABoundedRunCannotReadItsOwnOutput(t *testing.T) {
	for topic, refused := range map[string]bool{"b": true, "d": false} {
		c, err := config.Parse("p.yaml", []byte(`{version: 1, job: j, sources: {a: {topic: a}, b: {topic: b}},
  sinks: {first: {from: a, topic: `+topic+`}, second: {from: b, topic: c}}}`), nil)
		if err != nil {
			t.Fatal(err)
		}

		if err := CheckInputs(&settings.Settings{Graph: c.Graph}); (err != nil) != refused {
			t.Errorf("writing %s gives %v", topic, err)
		}
	}
}
