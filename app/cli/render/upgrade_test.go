package render

import (
	"io"
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar/upgrade"
)

func TestARollbackNamesTheInFlightRecordsThatItRepeats(t *testing.T) {
	for name, write := range map[string]func(io.Writer, *upgrade.Rollback) error{
		"plan": RollbackPlan, "result": RolledBack,
	} {
		for _, inputs := range [][]upgrade.Input{nil, {{Source: "in", Topic: "in", From: 50, To: 50}}} {
			for records, want := range map[int]string{0: "in-flight", 7: "7 in-flight records"} {
				var out strings.Builder
				err := write(&out, &upgrade.Rollback{Savepoint: &upgrade.Savepoint{}, Inputs: inputs, InFlight: records})
				if err != nil || strings.Contains(out.String(), want) != (records > 0) {
					t.Errorf("the %s with %d in-flight records (%v):\n%s", name, records, err, &out)
				}
			}
		}
	}
}

func TestARollbackNamesTheTableThatGetsRowsTwice(t *testing.T) {
	var out strings.Builder
	err := RollbackPlan(&out, &upgrade.Rollback{
		Savepoint: &upgrade.Savepoint{}, Inputs: []upgrade.Input{{Source: "in", Topic: "in", To: 5}},
		Outputs: []upgrade.Output{{Topic: "out", Rewritten: true, AppendedTo: "payments"}},
	})
	if err != nil || !strings.Contains(out.String(), "appended again to table payments") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
