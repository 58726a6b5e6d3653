package serve

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"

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
	server  *Server
	// at describes the rows that the client has. The client gets it as an event ID, and sends it
	// back to resume. It is zero if the client has no rows.
	at token
}

// follow answers a request for server-sent events. It sends the rows, or the changes since the
// client's token, and then the changes of each later version until the stream ends.
func (s *Server) follow(w http.ResponseWriter, q *request) error {
	at, err := q.parseToken("resume", cmp.Or(q.Header.Get("Last-Event-ID"), q.take("resume")))
	if err != nil {
		return err
	}
	plan, err := q.plan()
	if err != nil {
		return err
	}
	if !s.streams.TryAcquire(1) {
		return refuse(busy, "%s", limitReached(s.maxStreams, "streams"))
	}
	defer s.streams.Release(1)
	a, err := s.await(q)
	if err != nil {
		return err
	}
	if err := a.checkAllRows(); err != nil {
		a.Rows.Release()
		return err
	}

	q.view.streams.Add(1)
	defer q.view.streams.Add(-1)
	e, end := openEvents(q.Context(), s.serving, w)
	defer end()
	t := &stream{events: e, request: q, plan: plan, server: s, at: at}
	unpinFormer := func() {}
	for a.Version != nil {
		unpin := a.Pin()
		t.advance(a)
		unpinFormer()
		unpinFormer = unpin
		a.Rows.Release()
		a = t.next(a.Version)
	}
	unpinFormer()
	return nil
}

// next waits until the view has a newer version than the one last sent, and acquires it. It returns
// the zero answer if the stream must end. That is so if the client has left, the server stops, the
// view has no version or an unknown row, or the client should move to another instance (behind.go).
func (t *stream) next(sent *follow.Version) answer {
	for t.open() {
		state := t.request.view.State()
		if state.Version != sent {
			break
		}
		select {
		case <-state.Outdated:
		case <-time.After(heartbeat - time.Since(t.written)):
			if t.server.shouldLeave(t.request, sent) {
				return answer{}
			}
			t.keepAlive()
		case <-t.ctx.Done():
		}
	}
	if !t.open() {
		return answer{}
	}
	v := t.request.view.Acquire().Version
	if v == nil {
		return answer{}
	}
	if v.Undecoded.CheckAll() != nil {
		v.Rows.Release()
		return answer{}
	}
	return answer{Version: v, incomplete: v.Incomplete}
}

// advance brings the client's copy up to the version in the answer a. It sends only the changes if
// it can. It sends all rows if the client has none, if its token is for another view, filter or
// topic (token.Scope), or if the changes are no longer in memory. The closing event has the token
// for resuming.
func (t *stream) advance(a answer) {
	scope := t.request.scope(a.Epoch, a.TopicID, len(a.Ends))
	switch {
	case t.at.Scope == "":
		t.reset(a, "start")
	case t.at.Scope != scope:
		t.reset(a, "changed")
	case !t.replay(a.Version):
		t.reset(a, "expired")
	}
	t.at = token{floor: a.floor(), Scope: scope, Position: a.Mark.Position, Horizon: a.Mark.Horizon}
	t.sendWithID("checkpoint", t.at.encode(), append(t.server.head(t.request.view, a), '}'))
}

// replay sends the changes up to v, and reports whether all were still there.
func (t *stream) replay(v *follow.Version) bool {
	changes := *v.Since(t.at.mark())
	if changes.Expired {
		return false
	}

	// wanted spares the stream the changes that cannot match its filter; see touched.go.
	wanted := t.request.view.touched.candidates(v, t.at.mark(), t.plan.Filter)
	for done := 0; wanted.anyFrom(done) && t.open(); {
		start, count := changes, 0
		t.sendChanges(func() [][]byte {
			// sendChanges may call this twice, and must get the same chunk again.
			changes = start
			chunk := changes.Next()
			count = len(chunk)
			return t.matching(chunk, done, wanted)
		})
		if count == 0 {
			break
		}
		done += count
	}
	return !changes.Expired
}

// matching returns the JSON of the changes that concern the client. first is the index of chunk[0]
// among all changes of this replay, which is how wanted identifies changes. A row that has ceased
// to match the filter is a deletion for the client.
func (t *stream) matching(chunk []follow.Change, first int, wanted candidates) (list [][]byte) {
	for i, c := range chunk {
		switch {
		case !wanted.has(first + i):
		case t.plan.Filter.Matches(c.New):
			list = append(list, t.change(c.New, c.New))
		case t.plan.Filter.Matches(c.Old):
			list = append(list, t.change(c.Old, nil))
		}
	}
	return list
}

// reset tells the client to drop its copy, and sends all matching rows. The argument why is the
// reason that the client gets. The reset event clears the client's last ID, so an interrupted
// client cannot resume with a partial copy.
func (t *stream) reset(a answer, why string) {
	t.sendWithID("reset", "", []byte(`{"reason":"`+why+`"}`))
	for start, next := []byte(nil), []byte(nil); t.open(); start = next {
		t.sendChanges(func() [][]byte {
			page, err := t.scan(a, start)
			if err != nil {
				t.cancel() // the client's next request gets the error
			}
			for i, row := range page.Rows {
				page.Rows[i] = t.change(row, row)
			}
			next = page.Next
			return page.Rows
		})
		if next == nil {
			return
		}
	}
}

// scan reads one page of rows from start on. It waits while maxScans other streams do so.
func (t *stream) scan(a answer, start []byte) (index.Page, error) {
	if !t.acquire(t.server.scans, 1) {
		return index.Page{}, t.ctx.Err()
	}
	defer t.server.scans.Release(1)
	return a.Rows.List(t.plan, start, index.Limits{Rows: maxRows, Scanned: maxScanned, Bytes: eventBytes})
}

// change returns the JSON of a change to row, which is nil for a deletion. keyed is a row from
// which the key is taken.
func (t *stream) change(keyed, row []byte) []byte {
	b := appendArray([]byte(`{"key":`), t.request.view.Schema.Key.Values(keyed))
	b = appendValue(append(b, `,"row":`...), row)
	return append(b, '}')
}

// sendChanges sends the result of collect as one event. Large events share a budget of memory
// (limits.go). If the budget has no room, the stream discards the event so as not to hold its
// memory while it waits, and calls collect again afterward.
func (t *stream) sendChanges(collect func() [][]byte) {
	data := changesEvent(collect())
	if budget := t.server.largeEvents; len(data) > smallEvent {
		size := min(int64(len(data)), t.server.maxEventBytes)
		if !budget.TryAcquire(size) {
			if !t.acquire(budget, size) {
				return
			}
			data = changesEvent(collect())
		}
		defer budget.Release(size)
	}

	if data != nil {
		t.send("changes", data)
	}
	t.keepAlive()
}

// acquire sends heartbeats while it waits. It reports false if the stream has ended.
func (t *stream) acquire(from *semaphore.Weighted, n int64) bool {
	for ; t.open(); t.keepAlive() {
		ctx, cancel := context.WithTimeout(t.ctx, heartbeat)
		err := from.Acquire(ctx, n)
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}

// changesEvent returns nil for an empty list.
func changesEvent(list [][]byte) []byte {
	if len(list) == 0 {
		return nil
	}
	return append(appendArray([]byte(`{"changes":`), list), '}')
}
