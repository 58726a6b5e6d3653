package stage

import (
	"bytes"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// CheckRows returns a migration that changes nothing. It calls check with the key and the JSON of each
// row that a source has stored, or that waits in its queue, and stops at the first error.
func CheckRows(check func(key, row []byte) error) verb.Migration {
	reader := newRowReader()
	waiting := func(r *record.Record) error { return step.Stop(check(r.Key, r.Value)) }
	return keyed.Inspect(waiting, func(e verb.Entry) error {
		s, isRow, err := reader.next(e)
		if err != nil || !isRow {
			return err
		}
		return step.Stop(check(e.Key, s.row))
	})
}

// HasSymbol reports whether a JSON value has the string symbol at a path of fields, or deeper there.
// A list or a map on the way adds no name to the path. A symbol needs no escapes.
func HasSymbol(value []byte, path []string, symbol string) bool {
	return hasQuoted(lazyjson.Trim(value), path, []byte(`"`+symbol+`"`))
}

func hasQuoted(value []byte, path []string, quoted []byte) (has bool) {
	if !bytes.Contains(value, quoted) {
		return false
	}
	// A decoder has made the value, so it is valid.
	switch value[0] {
	case '[':
		_ = lazyjson.Elements(value, func(element []byte) error {
			has = has || hasQuoted(element, path, quoted)
			return nil
		})
	case '{':
		_ = lazyjson.Members(value, func(name, member []byte) error {
			isNext := len(path) > 0 && string(name) == path[0]
			// The object may be a map, whose values have the rest of the path.
			has = has || isNext && hasQuoted(member, path[1:], quoted) || hasQuoted(member, path, quoted)
			return nil
		})
	default:
		return len(path) == 0 && bytes.Equal(value, quoted)
	}
	return has
}
