package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/weirstream/weir/admin/internal/page"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// This file has the routes that feed the web page. Package page serves the page itself.

// recordsTimeout bounds the reading of dead letters or sink records. It is shorter than
// writeTimeout, so that the response can still be sent.
const recordsTimeout = 15 * time.Second

// DeadLetterReader is what the server asks for dead letters. Any goroutine may call it.
type DeadLetterReader interface {
	// Latest returns a bounded list of the job's latest committed dead letters, newest first.
	Latest(ctx context.Context) ([]DeadLetter, error)
}

// DeadLetter is a record of a dead-letter topic. Its error, key and value are users' data, so it is
// never part of the Status.
type DeadLetter struct {
	// Position is that of the dead letter, as TOPIC/PARTITION/OFFSET. Origin is that of the input
	// record, if a single one was the cause.
	Position string `json:"position"`
	Origin   string `json:"origin,omitempty"`
	// Timestamp is the one that the failed record had, and not the time of the failure.
	Timestamp time.Time `json:"timestamp,omitzero"`
	Operator  string    `json:"operator"`
	Error     string    `json:"error"`
	// Key and Value are nil if the record has none.
	Key   *Excerpt `json:"key"`
	Value *Excerpt `json:"value"`
	// Location is where the record has failed in a SQL script.
	Location scriptnames.Location `json:"location,omitzero"`
}

// Excerpt is the beginning of a key or a value.
type Excerpt struct {
	// Text is in base64 if Base64 is true, which it is for bytes that are not UTF-8.
	Text   string `json:"text"`
	Base64 bool   `json:"base64,omitempty"`
	// Bytes is the whole size. Truncated is true if Text has only a part.
	Bytes     int  `json:"bytes"`
	Truncated bool `json:"truncated,omitempty"`
}

// pageRoutes adds the web page and the routes that exist for it.
func (s *Server) pageRoutes(mux *http.ServeMux) {
	page.Register(mux)
	mux.HandleFunc("GET /api/v1/access", s.access)
	mux.HandleFunc("GET /api/v1/script", s.script)
	mux.HandleFunc("GET /api/v1/dead-letters", s.deadLetters)
	mux.HandleFunc("GET /api/v1/sinks/{sink}/records", s.sinkRecords)
}

// permission tells whether a request could use some routes. Reason is Unauthorized if a token would
// allow it.
type permission struct {
	Allowed bool   `json:"allowed"`
	Reason  Reason `json:"reason,omitempty"`
}

// access tells whether the request could use all restricted routes, and whether it could read
// views. The page can then ask for a token before it is refused.
func (s *Server) access(w http.ResponseWriter, r *http.Request) {
	all := permission{Allowed: true}
	if refusal := s.authorize(r, "this request"); refusal != nil {
		all = permission{Reason: refusal.Reason}
	}
	views := all
	if s.authorizeViews(r) == nil {
		views = permission{Allowed: true}
	} else if s.opts.ReadToken != "" {
		views.Reason = Unauthorized
	}
	s.answer(w, struct {
		permission
		Views permission `json:"views"`
	}{all, views}, nil)
}

func (s *Server) deadLetters(w http.ResponseWriter, r *http.Request) {
	serveRecords(s, w, r, "reading dead letters", "dead_letters", func(ctx context.Context) ([]DeadLetter, error) {
		if s.opts.DeadLetters == nil {
			return nil, nil
		}
		return s.opts.DeadLetters.Latest(ctx)
	})
}

// serveRecords serves a protected route that lists records. It calls read with recordsTimeout, and
// responds with a JSON object that holds the list. The parameter member is the list's key in that
// object, and action names the request in the error if access is refused.
func serveRecords[T any](s *Server, w http.ResponseWriter, r *http.Request, action, member string,
	read func(context.Context) ([]T, error),
) {
	if refusal := s.authorize(r, action); refusal != nil {
		s.answer(w, nil, refusal)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), recordsTimeout)
	defer cancel()
	list, err := read(ctx)
	s.answer(w, map[string][]T{member: jobstatus.OrEmpty(list)}, err)
}
