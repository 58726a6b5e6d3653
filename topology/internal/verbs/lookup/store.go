package lookup

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/dblookup"
)

// This file runs the queries of a lookup. For each key it makes an answer: the encoded rows, or an
// error that concerns only this key. The cache stores answers in the same form.

// An answer starts with one of these bytes.
const (
	// hasRows is followed by a part for each foundRow.
	hasRows byte = iota
	// hasError is followed by the message for on_error.
	hasError
)

// enoughBytes is the size of the answers after which Fetch makes no further query.
const enoughBytes = 1 << 20

var noRows = []byte{hasRows}

func errorAnswer(err error) []byte { return append([]byte{hasError}, err.Error()...) }

// finder is a *dblookup.Table or its stand-in.
type finder interface {
	Find(ctx context.Context, keys []dblookup.Key) ([]dblookup.Result, error)
	Close()
}

// store implements call.Store. It also converts and encodes the rows. Fetch runs in the background,
// so that work does not hold up the subtask.
type store struct {
	finder
	*lookup
}

// String implements call.Store.
func (*store) String() string { return "the database" }

// Probe implements call.Store.
func (s *store) Probe(ctx context.Context) error {
	_, err := s.Find(ctx, nil)
	return err
}

// Fetch implements call.Store. If some keys make the query fail, it asks for an eighth as many, and
// doubles that number after each success. A key that fails on its own gets an error as its answer.
// Fetch goes on with the next keys after it. If it returned there, each record with the bad key
// would cost another series of failing queries.
//
// Fetch leaves out the remaining keys once the answers have reached enoughBytes, or the timeout has
// passed. The caller asks for those again.
func (s *store) Fetch(ctx context.Context, encoded [][]byte) (answers [][]byte, _ error) {
	keys, deadline := s.decode(encoded), time.Now().Add(s.table.Timeout)

	for count, size := len(keys), 0; ; {
		rest := keys[len(answers):]
		count = min(count, len(rest))

		found, err := s.Find(ctx, rest[:count])
		switch {
		case err == nil:
			count *= 2
		case !dblookup.IsOfKeys(err):
			return nil, err
		case count > 1:
			count = max(count/8, 1)
			continue
		default:
			answers = append(answers, errorAnswer(err))
		}

		for _, result := range found {
			answer := s.answer(result)
			answers = append(answers, answer)
			size += len(answer)
		}
		if len(answers) == len(keys) || size >= enoughBytes || time.Now().After(deadline) {
			return answers, nil
		}
	}
}

// decode splits each key of enricher.keyOf into the values of lookup.by and the arguments of the
// conditions, if it has any.
func (s *store) decode(encoded [][]byte) []dblookup.Key {
	keys := make([]dblookup.Key, len(encoded))
	for i, rest := range encoded {
		keys[i] = make(dblookup.Key, len(s.by))
		for n := range keys[i] {
			keys[i][n], rest = cutPart(rest)
		}
		for len(rest) > 0 {
			var argument []byte
			argument, rest = cutArgument(rest)
			keys[i] = append(keys[i], argument)
		}
	}
	return keys
}

// answer encodes the rows of one key. It sorts them, so that their order does not depend on the
// plan of the query.
func (s *store) answer(result dblookup.Result) []byte {
	slices.SortFunc(result.Rows, func(a, b dblookup.Row) int { return slices.CompareFunc(a, b, bytes.Compare) })

	answer := []byte{hasRows}
	for _, cells := range result.Rows {
		encoded, err := s.encodeRow(cells, result.Decided)
		if err != nil {
			return errorAnswer(err)
		}
		answer = appendPart(answer, encoded)
	}
	return answer
}
