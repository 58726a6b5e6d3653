package deduplicate

import (
	"bytes"

	"github.com/weirstream/weir/internal/notice"
	"github.com/weirstream/weir/record"
)

// watchKey counts a record whose key is a JSON list or object with a null in it. A missing field
// makes unrelated records duplicates of each other.
func (h *handler) watchKey(r *record.Record) {
	if len(r.Key) > 0 && (r.Key[0] == '[' || r.Key[0] == '{') && hasNull(r.Key) && h.ctx.Notices.Count(notice.NullKeyPart) {
		h.ctx.Notices.Keep(notice.NullKeyPart, notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: "the key " + string(r.Key)})
	}
}

// hasNull reports whether JSON text has null outside its strings.
func hasNull(text []byte) bool {
	null := []byte("null")
	if !bytes.Contains(text, null) {
		return false
	}
	quoted := false
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '\\':
			i++
		case text[i] == '"':
			quoted = !quoted
		case !quoted && bytes.HasPrefix(text[i:], null):
			return true
		}
	}
	return false
}
