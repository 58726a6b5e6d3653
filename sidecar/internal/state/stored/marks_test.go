package stored

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestAPositionWithoutAMarkIsAsOldAsItsState(t *testing.T) {
	taken := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	positions := []record.Position{
		{Source: "a", Topic: "t", Offset: 5},
		{Source: "a", Topic: "t", Partition: 1, Offset: 5, Clock: record.Clock{Measured: true, InitialEnd: 9}},
	}
	marks := readmark.List{{Source: "a", Topic: "t", Since: taken.Add(-time.Hour)}}
	want := readmark.List{marks[0], {Source: "a", Topic: "t", Partition: 1, Since: taken, FirstEnd: 9}}

	saved := &checkpoint.Savepoint{Created: taken.Add(time.Hour), Taken: taken, Positions: positions, Marks: marks}
	for _, from := range []State{
		Checkpoint{Manifest: &checkpoint.Manifest{Created: taken, Positions: positions, Marks: marks}},
		Savepoint{Saved: &checkpoint.Saved{Savepoint: saved}},
	} {
		if got := ReadMarks(from); !slices.Equal(got, want) {
			t.Errorf("%T has the marks %+v", from, got)
		}
	}
}

func TestAStreamOfAnEarlierReleaseBeginsItsFirstReadAnew(t *testing.T) {
	taken := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	positions := []record.Position{{Source: "stream", Offset: 5}, {Source: "table", Offset: 5}}
	for version, since := range map[int]time.Time{5: {}, topology.PlanVersion: taken} {
		plan := fmt.Sprintf(`{"plan_version":%d,"operators":[{"name":"table.rows"}]}`, version)
		got := ReadMarks(Checkpoint{Manifest: &checkpoint.Manifest{Created: taken, Positions: positions, Plan: plan}})
		want := readmark.List{{Source: "stream", Since: since}, {Source: "table", Since: taken}}
		if !slices.Equal(got, want) {
			t.Errorf("plan version %d has the marks %+v", version, got)
		}
	}
}
