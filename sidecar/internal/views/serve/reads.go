package serve

import (
	"encoding/json"
	"io"
	"net/http"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

// get answers a request for one row. segments are the parts of the URL path that have its key, one
// for each key column.
func (s *Server) get(w http.ResponseWriter, q *request, segments []string) error {
	if err := q.checkNoFilter(); err != nil {
		return err
	}
	values := make([]json.RawMessage, len(segments))
	for i, segment := range segments {
		values[i] = lazyjson.AppendQuoted(nil, []byte(segment))
	}
	key, err := q.view.Schema.ParseKey(values)
	if err != nil {
		return refuse(badRequest, "%v", err)
	}

	a, err := s.awaitReply(w, q)
	if err != nil {
		return err
	}
	defer a.Rows.Release()
	row, err := a.row(key)
	if err != nil {
		return err
	}
	body := appendValue(append(s.head(q.view, a), `,"row":`...), row)
	send(w, append(body, '}'))
	return nil
}

// row returns the row of a key, or nil. It refuses a key whose row is unknown.
func (a *answer) row(key query.Key) ([]byte, error) {
	if err := a.Undecoded.Check(key); err != nil {
		return nil, refuse(unavailable, "%v", err)
	}
	return a.Rows.Get(key)
}

// checkAllRows refuses a read by a filter while any row is unknown, because that row may match.
func (a *answer) checkAllRows() error {
	if err := a.Undecoded.CheckAll(); err != nil {
		return refuse(unavailable, "%v", err)
	}
	return nil
}

// getMany answers a request for several rows, whose keys are listed in the request body.
func (s *Server) getMany(w http.ResponseWriter, q *request) error {
	if err := q.checkNoFilter(); err != nil {
		return err
	}
	keys, err := q.readKeys()
	if err != nil {
		return err
	}
	a, err := s.awaitReply(w, q)
	if err != nil {
		return err
	}
	defer a.Rows.Release()
	if len(keys) > 1 {
		if err := s.takeReplySlot(q.Context()); err != nil {
			return err
		}
		defer s.replies.Release(1)
	}

	rows, bytes := make([][]byte, len(keys)), 0
	for i, key := range keys {
		if bytes > maxReplyBytes {
			return refuse(tooLarge, "the first %d rows exceed %d MiB; ask for fewer keys", i, maxReplyBytes>>20)
		}
		if rows[i], err = a.row(key); err != nil {
			return err
		}
		bytes += len(rows[i])
	}
	sendRows(w, s.head(q.view, a), rows, "")
	return nil
}

// readKeys parses a body such as {"keys":["a","b"]}, which may have no other member. It adds the
// memory of the keys to q.bytes.
func (q *request) readKeys() (keys []query.Key, err error) {
	text, err := io.ReadAll(io.LimitReader(q.Body, maxBodyBytes+1))
	if len(text) > maxBodyBytes {
		return nil, refuse(tooLarge, "the body exceeds %d MiB; ask for fewer keys", maxBodyBytes>>20)
	}
	q.bytes += len(text)
	var body map[string]json.RawMessage
	if err != nil || json.Unmarshal(text, &body) != nil || len(body) != 1 || !isArray(body["keys"]) {
		return nil, refuse(badRequest, `expected a body such as {"keys":["a","b"]}, or {"keys":[["a",1]]} for two columns`)
	}

	err = lazyjson.Elements(body["keys"], func(element []byte) error {
		if len(keys) == maxKeys {
			return refuse(tooLarge, "the limit is %d keys; send several requests", maxKeys)
		}
		key, err := q.view.Schema.ParseKey(valuesOf(element))
		if err != nil {
			return refuse(badRequest, "keys[%d]: %v", len(keys), err)
		}
		keys = append(keys, key)
		q.bytes += keyOverhead
		return nil
	})
	return keys, err
}

func isArray(value []byte) bool { return len(value) > 0 && value[0] == '[' }

// valuesOf returns the elements of an array, or else the value itself.
func valuesOf(key []byte) (values []json.RawMessage) {
	if !isArray(key) {
		return []json.RawMessage{key}
	}
	_ = json.Unmarshal(key, &values) // the body is valid JSON
	return values
}

// list answers a request for one page of the rows that match a filter.
func (s *Server) list(w http.ResponseWriter, q *request) error {
	limit, err := q.takeNumber("limit", defaultRows, 1, maxRows)
	if err != nil {
		return err
	}
	// The parameter page is the token with which the previous page has ended; see token.go.
	from, err := q.parseToken("page", q.take("page"))
	if err != nil {
		return err
	}
	plan, err := q.plan()
	if err != nil {
		return err
	}
	if from.Scope != "" && from.Scope != q.pageScope(plan) {
		return refuse(badRequest, "page: the filters, the order or the view have changed; start with the first page")
	}

	a, err := s.awaitReply(w, q)
	if err != nil {
		return err
	}
	defer a.Rows.Release()
	if err := a.checkAllRows(); err != nil {
		return err
	}
	if err := s.takeReplySlot(q.Context()); err != nil {
		return err
	}
	defer s.replies.Release(1)
	page, err := a.Rows.List(plan, from.Start, index.Limits{Rows: int(limit), Scanned: maxScanned, Bytes: maxReplyBytes})
	if err != nil {
		return err
	}

	next := ""
	if page.Next != nil {
		next = token{floor: a.floor(), Scope: q.pageScope(plan), Start: page.Next}.encode()
	}
	sendRows(w, s.head(q.view, a), page.Rows, next)
	return nil
}

// pageScope returns a digest of what must stay the same from one page to the next: the view, the
// filters, the index and the direction.
func (q *request) pageScope(plan *query.Plan) string {
	return q.scope(plan.Order.Prefix, plan.Order.Names, plan.Descending)
}

// sendRows completes and sends a reply that begins with head. next is the token of the next page,
// or empty.
func sendRows(w http.ResponseWriter, head []byte, rows [][]byte, next string) {
	body := appendArray(append(head, `,"rows":`...), rows)
	body = appendString(body, "next", next)
	send(w, append(body, '}'))
}
