package follow

import (
	"fmt"
	"maps"
	"slices"
)

// If the latest record of a key cannot be decoded, the view cannot tell that key's row. A reply
// without the row would say that there is none. So the reads that could show the row fail, until the
// key has a later record.

// maxUndecoded is the most keys that Undecoded lists.
const maxUndecoded = 1000

// Undecoded has the keys whose rows are unknown. The zero value has none.
type Undecoded struct {
	// places has the topic, partition and offset of each key's record.
	places map[string]string
	// beyond is the place of the first record that places had no room for. Any row may be unknown then.
	beyond string
}

// note takes the latest record of a key. place is empty if that record was decoded.
func (u *Undecoded) note(key []byte, place string) {
	_, isListed := u.places[string(key)]
	switch {
	case place == "":
		delete(u.places, string(key))
	case isListed || len(u.places) < maxUndecoded:
		if u.places == nil {
			u.places = map[string]string{}
		}
		u.places[string(key)] = place
	case u.beyond == "":
		u.beyond = place
	}
}

func (u *Undecoded) isEmpty() bool { return len(u.places) == 0 && u.beyond == "" }

func (u *Undecoded) clone() Undecoded { return Undecoded{maps.Clone(u.places), u.beyond} }

// Check returns an error if the row of one of the stored keys is unknown.
func (u *Undecoded) Check(keys [][]byte) error {
	if u.beyond != "" {
		return u.CheckAll()
	}
	for _, key := range keys {
		if place := u.places[string(key)]; place != "" {
			return undecodedAt(place)
		}
	}
	return nil
}

// CheckAll returns an error if any row is unknown.
func (u *Undecoded) CheckAll() error {
	switch {
	case u.beyond != "":
		return fmt.Errorf("the records of more than %d keys cannot be decoded, such as that at %s; %s",
			maxUndecoded, u.beyond, newTopicRemedy)
	case len(u.places) > 0:
		return undecodedAt(slices.Min(slices.Collect(maps.Values(u.places))))
	}
	return nil
}

func undecodedAt(place string) error {
	return fmt.Errorf("the record at %s cannot be decoded, so the row of its key is unknown; "+
		"write a valid record or a tombstone with that key, or %s", place, newTopicRemedy)
}
