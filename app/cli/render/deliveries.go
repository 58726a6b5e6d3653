package render

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// deliveryRows has a row for each sink that copies its topic to a destination, such as a database.
// A partition is blocked while its delivery has an error. The table only counts those partitions,
// because the warnings of the status tell why they are blocked.
func deliveryRows(s jobstatus.Status) [][]string {
	bySink := map[string][]jobstatus.Delivery{}
	for _, d := range s.Deliveries {
		bySink[d.Sink] = append(bySink[d.Sink], d)
	}
	rows := [][]string{{"DELIVER", "TOPIC", "RECORDS", "LAG", "BLOCKED"}}
	for _, sink := range slices.Sorted(maps.Keys(bySink)) {
		var records, rejected, leftAlone, lag, blocked int64
		partitions := bySink[sink]
		for _, d := range partitions {
			records, rejected, lag = records+d.Records, rejected+d.Rejected, lag+d.Lag
			leftAlone += d.LeftAlone
			if d.Error != "" {
				blocked++
			}
		}
		written := humanize.Comma(records)
		if rejected > 0 {
			written += fmt.Sprintf(" (and %s rejected)", humanize.Comma(rejected))
		}
		if leftAlone > 0 {
			written += fmt.Sprintf(" (and %s left alone)", humanize.Comma(leftAlone))
		}
		rows = append(rows, []string{
			sink, partitions[0].Topic, written, humanize.Comma(lag), fmt.Sprintf("%d of %d", blocked, len(partitions)),
		})
	}
	return rows
}
