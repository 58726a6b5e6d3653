package admin

import (
	"context"
	"net/http"
	"time"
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
	serveRecords(s, w, r, "reading the records of a sink", "records", func(ctx context.Context) ([]SinkRecord, error) {
		if s.opts.Sinks == nil {
			return nil, nil
		}
		return s.opts.Sinks.Latest(ctx, r.PathValue("sink"))
	})
}
