package join

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	latestrow "github.com/weirstream/weir/topology/internal/runtime/latest"
)

// A later step may give the results of a join a new key, and keep only the latest row of each such
// key. It then needs a date for each result. The time of the last change would be wrong: renaming a
// shop changes the results of all its orders at once, and must not make an old order the latest. So
// a result has the date of its stream records, which can be read from its key.

// Dating returns the function that reads the date from the key of a result of a regular join. That
// key lists the identities of both rows, and the later of their times counts. tables has such a
// function for each side that is a table. Dating returns nil if no stream takes part.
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
			// The identity of an absent row is null, and one that is no text is an object.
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

// timeOfID returns the time at the start of a stream row's identity, given in hexadecimal digits.
func timeOfID(id []byte) uint64 {
	var time [8]byte
	if _, err := hex.Decode(time[:], id[:min(len(id), 2*len(time))]); err != nil {
		return 0
	}
	return binary.BigEndian.Uint64(time[:])
}
