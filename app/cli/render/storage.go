package render

import (
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// stateTotals returns the state of each operator over all subtasks, ordered by name.
func stateTotals(s jobstatus.Status) (totals []jobstatus.OperatorState) {
	sums := map[string]jobstatus.OperatorState{}
	for _, o := range s.States {
		sum := sums[o.Operator]
		sum.Operator = o.Operator
		sum.Entries += o.Entries
		sum.Bytes += o.Bytes
		sum.DirtyBytes += o.DirtyBytes
		sum.FrozenBytes += o.FrozenBytes
		sum.StoredBytes += o.StoredBytes
		sum.GrowthBytes += o.GrowthBytes
		sum.GrowthSeconds = max(sum.GrowthSeconds, o.GrowthSeconds)
		sums[o.Operator] = sum
	}

	for _, name := range slices.Sorted(maps.Keys(sums)) {
		totals = append(totals, sums[name])
	}
	return totals
}

// storedRows lists the operators that have stored state. The steps of one line of a script share a row.
func storedRows(s jobstatus.Status) [][]string {
	s.States = slices.Clone(s.States)
	for i := range s.States {
		s.States[i].Operator = s.StepName(s.States[i].Operator)
	}

	rows := [][]string{{"STATE OF", "STORED", "GROWTH"}}
	for _, o := range stateTotals(s) {
		if o.StoredBytes > 0 {
			rows = append(rows, []string{o.Operator, Size(o.StoredBytes), growthText(o)})
		}
	}
	return rows
}

// stateRows lists the state of each step for the full status.
func stateRows(s jobstatus.Status) [][]string {
	rows := [][]string{{"STATE OF", "CACHED ENTRIES", "MEMORY", "CHANGED", "NOT DURABLE", "STORED", "GROWTH"}}
	for _, o := range stateTotals(s) {
		rows = append(rows, []string{
			o.Operator, humanize.Comma(o.Entries), Size(o.Bytes), Size(o.DirtyBytes), Size(o.FrozenBytes),
			Size(o.StoredBytes), growthText(o),
		})
	}
	return rows
}

func growthText(o jobstatus.OperatorState) string {
	period := time.Duration(o.GrowthSeconds) * time.Second
	switch {
	case period == 0:
		return "-"
	case o.GrowthBytes < 0:
		return "-" + Size(-o.GrowthBytes) + " in " + duration.Format(period)
	default:
		return "+" + Size(o.GrowthBytes) + " in " + duration.Format(period)
	}
}

// fullestDisks returns one disk for each setting that names a directory, such as state.dir. Each
// instance reports its own disk for it. A disk that is marked as low on space takes precedence, and
// then the one with the least free space.
func fullestDisks(all []jobstatus.Disk) (fullest []jobstatus.Disk) {
	for _, d := range all {
		i := slices.IndexFunc(fullest, func(have jobstatus.Disk) bool { return have.Setting == d.Setting })
		switch {
		case i < 0:
			fullest = append(fullest, d)
		case d.Low && !fullest[i].Low, d.Low == fullest[i].Low && d.FreeBytes < fullest[i].FreeBytes:
			fullest[i] = d
		}
	}
	return fullest
}

func diskRows(disks []jobstatus.Disk) [][]string {
	rows := [][]string{{"DISK OF", "INSTANCE", "SPACE"}}
	for _, d := range disks {
		rows = append(rows, []string{d.Setting, d.Instance, jobstatus.DiskSpace(d)})
	}
	return rows
}
