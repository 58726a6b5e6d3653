package cli

import (
	"fmt"

	"github.com/weirstream/weir/app/tablecheck"
	"github.com/weirstream/weir/topology"
)

// noteStatements tells which tables a rebuild leaves alone because the user's SQL writes them.
func (c *rebuildCommand) noteStatements() {
	for _, sink := range tablecheck.Sinks(c.conf.Graph) {
		if spec := topology.DestinationOf(sink).Table; spec.RunsStatement() {
			fmt.Fprintf(c.text, "\nTable %s is neither compared nor repaired, because its sink runs its own statement "+
				"or DO UPDATE.\n", spec.Table)
		}
	}
}
