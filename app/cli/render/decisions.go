package render

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// decisions prints what a rebuild does to each output, and why. An output loses history
// (checkpoint.Lossy) if it is computed from only the input that Kafka still has. The reason for that
// is left out here, because the command also prints it among the risks of the rebuild.
func decisions(w io.Writer, r *upgrade.Rebuild) error {
	rows, notes := [][]string{{"OUTPUT TOPIC", "RESULTS"}}, ""
	for _, d := range r.Decisions {
		rows = append(rows, []string{d.Topic, resultsAfter(r, &d)})
		if d.ToAPI && (d.Treatment == checkpoint.Kept || slices.Contains(r.Appends, d.Topic)) {
			notes += fmt.Sprintf("  %s: its API is left alone, so no request is repeated or taken back\n", d.Topic)
		}
		if d.NotKept != "" {
			notes += fmt.Sprintf("  %s: the query is unchanged, but cannot be kept, because %s\n", d.Topic, d.NotKept)
		}
		if d.Reason != "" && d.Treatment != checkpoint.Lossy { // the risk has that reason
			notes += fmt.Sprintf("  %s: %s\n", d.Topic, d.Reason)
		}
	}
	err := Table(w, rows)
	if notes != "" {
		fmt.Fprint(w, "\nReasons:\n", notes)
	}
	return err
}

// resultsAfter says what the rebuild does to the rows of one topic. The horizon of a topic is the
// time before which the rebuild leaves its rows alone. It is zero if there is no such limit.
func resultsAfter(r *upgrade.Rebuild, d *upgrade.Decision) (text string) {
	horizon := d.Horizon.Format(time.RFC3339Nano)
	switch added := slices.Contains(r.Added, d.Topic); {
	case d.Treatment == checkpoint.Kept:
		return "kept: continues with its state, and no row is corrected"
	case slices.Contains(r.Appends, d.Topic):
		text = "appended: earlier records stay, and none is repeated"
	case added && d.Horizon.IsZero():
		text = "new: gets all results of the replay"
	case added:
		text = "new: gets the results from " + horizon
	case d.Horizon.IsZero():
		text = correctedResults
	default:
		text = "corrected from " + horizon + ": earlier rows stay"
	}

	if d.KeepsUnmatched {
		text += "; keys without a result stay"
	}
	if d.Treatment == checkpoint.Lossy {
		text = "LOSES HISTORY; " + text
	}
	return text
}
