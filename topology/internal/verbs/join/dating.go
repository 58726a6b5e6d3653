package join

import (
	"encoding/binary"
	"encoding/hex"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	latestrow "github.com/weirstream/weir/topology/internal/runtime/latest"
)

// A later step may give the results of a join a new key, and keep only the latest row of each such
// key. To tell which is the latest, it needs a time for each result, called its date. The time of
// the last change would be wrong: renaming a shop changes the results of all its orders at once,
// and must not make an old order the latest. So the date of a result is the time of its stream
// records, which can be read from its key.

// Dating returns the function that reads the date from the key of a result of a regular join. That
// key is a JSON array that ends with the identities of both rows, and the later of their times is
// the date. For a side that is a table, the parameter tables has the function that reads a time
// from that table's keys, or nil if they have none. Dating returns nil if neither side has a time.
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
			// Only a JSON string can contain a time. An absent row has null here, and a key that is
			// not text has an object such as {"hex":"ff"}.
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
