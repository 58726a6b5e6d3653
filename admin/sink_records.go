package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// UnknownSink means that a request names a sink whose records cannot be shown.
const UnknownSink Reason = "unknown_sink"

// SinkReader is what the server asks for the records of a sink. Any goroutine may call it.
type SinkReader interface {
	// Latest returns a bounded list of the latest committed records of a sink's topic, newest first.
	Latest(ctx context.Context, sink string) ([]SinkRecord, error)
}

// SinkRecord is a committed result. Its key and value are users' data, so it is never part of the
// Status.
type SinkRecord struct {
	// Position is TOPIC/PARTITION/OFFSET.
	Position  string    `json:"position"`
	Timestamp time.Time `json:"timestamp,omitzero"`
	// Key and Value are nil if the record has none. Data with a schema is shown as JSON.
	Key   *Excerpt `json:"key"`
	Value *Excerpt `json:"value"`
}

func (s *Server) sinkRecords(w http.ResponseWriter, r *http.Request) {
	if refusal := s.authorize(r, "reading the records of a sink"); refusal != nil {
		s.answer(w, nil, refusal)
		return
	}
	var list []SinkRecord
	var err error
	if s.opts.Sinks != nil {
		ctx, cancel := context.WithTimeout(r.Context(), recordsTimeout)
		defer cancel()
		list, err = s.opts.Sinks.Latest(ctx, r.PathValue("sink"))
	}
	s.answer(w, map[string][]SinkRecord{"records": jobstatus.OrEmpty(list)}, err)
}
