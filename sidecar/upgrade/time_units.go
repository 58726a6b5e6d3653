package upgrade

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology"
)

// Releases up to plan version 5 read some times from Debezium as milliseconds by a guess, and count
// those records in a notice. Such a record would stop the job after the roll.

// checkTimeUnits adds a refusal for each source that has the notice, and still leaves a unit open.
func (u *Upgrade) checkTimeUnits(ctx context.Context) error {
	open := topology.OpenTimeUnits(u.job.Settings.Graph)
	if len(open) == 0 {
		return nil
	}
	status, err := u.job.status(ctx)
	if err != nil {
		return err
	}

	for _, n := range status.Notices {
		if source := stepname.Owner(n.Node); n.Cause == notice.EncodingInDoubt.String() && open[source] != nil {
			u.refuse(&RefusedError{fmt.Sprintf(
				"source %s has guessed the encoding of values, and this release does not guess the unit of a time in %s; "+
					"declare the precision that the column has in the database, such as TIMESTAMP(3), or set encoding.time "+
					"('weir.encoding.time' in SQL) to the connector's time.precision.mode",
				source, strings.Join(open[source], ", "))})
		}
	}
	return nil
}
