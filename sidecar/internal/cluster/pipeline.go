package cluster

import "fmt"

// otherPipelineReason explains why an instance whose pipeline differs from the coordinator's gets
// no subtasks, and how to fix that.
func otherPipelineReason(coordinator string) string {
	return fmt.Sprintf("its pipeline differs from that of the coordinator, %s: to change the pipeline or kafka.ledger, restart the other instances with the new "+
		"file too, one after the other; otherwise restart this one with the file and version of the others", coordinator)
}
