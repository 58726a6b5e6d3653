package physical

import (
	"errors"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

func refuse(_ *record.Record, cause error) error { return cause }

func TestAPassageCallsNoFunction(t *testing.T) {
	plan := &Plan{Steps: []Step{{Async: true, FunctionError: &Rejection{Policy: dag.Drop}}}}
	p := NewPassage(plan, time.Time{}, refuse, nil)
	if err := p.Pass([]Target{{Kind: ToStep}}, make([]record.Record, 1)); err == nil || p.Rejected > 0 {
		t.Errorf("got the error %v, and %d rejected records", err, p.Rejected)
	}
}

func TestThePolicyOfAFunctionCoversOnlyItsErrors(t *testing.T) {
	other := errors.New("failed")
	for ofSource, ofFunction := range map[dag.Policy]dag.Policy{dag.Fail: dag.Drop, dag.Drop: dag.Fail} {
		s := &Step{Rejections: []Rejection{{Policy: ofSource}}, FunctionError: &Rejection{Policy: ofFunction}}
		for cause, want := range map[error]dag.Policy{other: ofSource, deadletter.FunctionError{Cause: other}: ofFunction} {
			p := NewPassage(&Plan{}, time.Time{}, refuse, nil)
			err := p.reject(s, &record.Record{Source: NoSource}, cause)
			if (err != nil) != (want == dag.Fail) || (p.Rejected == 1) != (want == dag.Drop) {
				t.Errorf("%v: got the error %v and %d rejected records, want %v", cause, err, p.Rejected, want)
			}
		}
	}
}
