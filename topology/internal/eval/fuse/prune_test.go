package fuse

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/prune"
	"github.com/weirstream/weir/topology/step"
)

// keyChange returns a step that takes the key from the field id, and keeps only the field price.
func keyChange(t *testing.T) *step.Each {
	shape := format.Shape{Format: format.JSON}
	scope := expression.NewScope(shape)
	key, err := scope.Compile("id")
	if err != nil {
		t.Fatal(err)
	}

	frame := scope.Frame(nil)
	return step.NewEach(&prune.KeyChange{
		Rekey: &step.Rekey{Frame: frame, Key: key}, Prune: prune.New(&shape, []string{"price"}, frame),
	}, nil)
}

func TestAFusedKeyChangePrunes(t *testing.T) {
	run := Start(keyChange(t))
	if run == nil {
		t.Fatal("the key change is not fused")
	}
	if run.Add(keyChange(t)) {
		t.Fatal("the run takes a step after the one that prunes")
	}

	value := `{"id":7,"note":"` + strings.Repeat("x", 100) + `","price":1.50}`
	b := &record.Batch{Records: []record.Record{{Value: []byte(value)}}}
	run.Begin(b, false)
	if _, err := run.Step(0); err != nil {
		t.Fatal(err)
	}

	got := b.Records[0]
	if run.Fused() != 1 || string(got.Key) != "7" || string(got.Value) != `{"price":1.50}` {
		t.Errorf("%d records took the fast path, and the result is %s with the key %s", run.Fused(), got.Value, got.Key)
	}
}
