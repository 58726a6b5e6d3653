package storeio

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// throttleShown is how long the status keeps warning after a broker has last throttled the store's
// requests because of a quota.
const throttleShown = time.Minute

// FillTopic adds the sizes and the warnings of a store in Kafka to a status.
func FillTopic(s *jobstatus.Status, catalog *checkpoint.Catalog) {
	store := catalog.Kafka()
	if store == nil {
		return
	}

	report := store.Report()
	s.Store.LiveBytes = report.LiveBytes
	s.Store.WrittenBytes = report.WrittenBytes
	s.Warnings = append(s.Warnings, report.Warnings...)

	for _, t := range store.Throttles() {
		if time.Since(t.Until) < throttleShown {
			s.Warnings = append(s.Warnings, fmt.Sprintf("checkpoints wait, because broker %s throttles the %s requests "+
				"of the checkpoint store; raise the quota %s", t.Broker, t.Request, t.Quota))
		}
	}
}
