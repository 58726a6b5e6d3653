package serve

import (
	"cmp"
	"net/http"
	"time"

	"github.com/weirstream/weir/sidecar/internal/views/follow"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

// eventBytes is the size from which an event takes no further row.
const eventBytes = 256 << 10

// stream keeps a client's copy of the matching rows up to date. It pulls from the view, so the
// follower never waits for a client.
type stream struct {
	*events
	request *request
	plan    *query.Plan
	scans   slots
	// at describes the client's copy. It is zero if the client has none.
	at token
}

// follow answers a request for server-sent events.
func (s *Server) follow(w http.ResponseWriter, q *request) error {
	at, err := q.parseToken("resume", cmp.Or(q.Header.Get("Last-Event-ID"), q.take("resume")))
	if err != nil {
		return err
	}
	plan, err := q.plan()
	if err != nil {
		return err
	}
	if !s.streams.tryTake() {
		return refuse(busy, "%d streams are open, which is the limit of an instance; share one among clients", maxStreams)
	}
	defer s.streams.free()
	a, err := s.await(q)
	if err != nil {
		return err
	}

	q.view.streams.Add(1)
	defer q.view.streams.Add(-1)
	e, end := openEvents(q.Context(), s.serving, w)
	defer end()
	t := &stream{events: e, request: q, plan: plan, scans: s.scans, at: at}
	for a.Version != nil {
		t.advance(a)
		a.Rows.Release()
		a = t.next(a.Version)
	}
	return nil
}

// next acquires the version after sent. It returns the zero answer if the stream must end.
func (t *stream) next(sent *follow.Version) answer {
	for t.open() {
		state := t.request.view.State()
		if state.Version != sent {
			break
		}
		select {
		case <-state.Outdated:
		case <-time.After(heartbeat - time.Since(t.written)):
			t.keepAlive()
		case <-t.ctx.Done():
		}
	}
	if t.open() {
		if v := t.request.view.Acquire().Version; v != nil {
			return answer{v, v.Incomplete}
		}
	}
	return answer{}
}

// advance takes the client to the checkpoint of a.
func (t *stream) advance(a answer) {
	scope := t.request.scope(a.Epoch, a.TopicID, len(a.Ends))
	switch {
	case t.at.Scope == "":
		t.reset(a, "start")
	case t.at.Scope != scope:
		t.reset(a, "changed")
	case !t.replay(a.Since(t.at.Position)):
		t.reset(a, "expired")
	}
	t.at = token{floor: a.floor(), Scope: scope, Position: a.Position()}
	t.sendWithID("checkpoint", t.at.encode(), append(a.head(), '}'))
}

// replay reports whether all changes were still there.
func (t *stream) replay(changes *follow.Changes) bool {
	for chunk := changes.Next(); len(chunk) > 0 && t.open(); chunk = changes.Next() {
		var list [][]byte
		for _, c := range chunk {
			if t.plan.Filter.Matches(c.New) {
				list = append(list, t.change(c.New, c.New))
			} else if t.plan.Filter.Matches(c.Old) {
				list = append(list, t.change(c.Old, nil))
			}
		}
		t.sendChanges(list)
	}
	return !changes.Expired
}

// reset sends all matching rows.
func (t *stream) reset(a answer, why string) {
	t.sendWithID("reset", "", []byte(`{"reason":"`+why+`"}`))
	var start []byte
	for t.open() {
		page, err := t.scan(a, start)
		if err != nil {
			t.cancel() // the client's next request gets the error
			return
		}
		for i, row := range page.Rows {
			page.Rows[i] = t.change(row, row)
		}
		t.sendChanges(page.Rows)
		if page.Next == nil {
			return
		}
		start = page.Next
	}
}

func (t *stream) scan(a answer, start []byte) (index.Page, error) {
	if err := t.scans.take(t.ctx); err != nil {
		return index.Page{}, err
	}
	defer t.scans.free()
	return a.Rows.List(t.plan, start, index.Limits{Rows: maxRows, Scanned: maxScanned, Bytes: eventBytes})
}

// change returns the JSON that sets the key of keyed to row, which may be nil.
func (t *stream) change(keyed, row []byte) []byte {
	b := appendArray([]byte(`{"key":`), t.request.view.Schema.Key.Values(keyed))
	b = appendValue(append(b, `,"row":`...), row)
	return append(b, '}')
}

func (t *stream) sendChanges(list [][]byte) {
	if len(list) > 0 {
		data := appendArray([]byte(`{"changes":`), list)
		t.send("changes", append(data, '}'))
	}
	t.keepAlive()
}
