package join

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	latestrow "github.com/weirstream/weir/topology/internal/runtime/latest"
)

// Dating dates a result of a regular join by its latest row of a stream, which results.key has put
// into its key. A change of a table revises many results at once, and must not reorder them. tables
// has the Dating of each side that is a table. The result is nil if no stream takes part.
func (s *State) Dating(tables [2]latestrow.Dating) latestrow.Dating {
	sides := tables
	for side, isTable := range s.OfTable {
		if !isTable {
			sides[side] = timeOfID
		}
	}
	if sides[0] == nil && sides[1] == nil {
		return nil
	}

	return func(key []byte) (time uint64) {
		var ids [2][]byte
		_ = lazyjson.Elements(key, func(element []byte) error { // results.key has written valid JSON
			ids[0], ids[1] = ids[1], element
			return nil
		})

		for side, id := range ids {
			if sides[side] == nil || len(id) == 0 || id[0] != '"' {
				continue
			}
			if text, err := lazyjson.Unquote(nil, id); err == nil {
				time = max(time, sides[side](text))
			}
		}
		return time
	}
}

// timeOfID reads a result of rowStore.newID in hexadecimal digits.
func timeOfID(id []byte) uint64 {
	var time [8]byte
	if _, err := hex.Decode(time[:], id[:min(len(id), 2*len(time))]); err != nil {
		return 0
	}
	return binary.BigEndian.Uint64(time[:])
}
