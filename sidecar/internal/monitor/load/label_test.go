package load

import (
	"testing"

	"github.com/weirstream/weir/config"
)

func TestAVerbGivesItsOperatorsTheirLabel(t *testing.T) {
	for keys, want := range map[string]string{
		"filter: n > 1":              "filter",
		"key: k, top: {n: 3, by: n}": "top-N",
	} {
		text := "{version: 1, job: j, sources: {a: {topic: a, format: json}}, " +
			"operators: {o: {from: a, " + keys + "}}, sinks: {x: {from: o, topic: x}}}"
		c, err := config.Parse("pipeline.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := operatorLabel(&c.Graph.Operators[0]); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}
