package follow

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
)

// If the latest record of a key cannot be decoded, the view cannot tell that key's row. A reply
// without the row would say that there is none. So the reads that could show the row fail, until the
// key has a later record.

// maxUndecoded is the most keys that Undecoded lists. They take about 17 MB, and their published copy as much.
const maxUndecoded = 400_000

// keyHash stands for a key of any length. It has 128 bits, so that no two keys share one.
type keyHash [2]uint64

var keySeeds = [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func hashKey(key []byte) keyHash {
	return keyHash{maphash.Bytes(keySeeds[0], key), maphash.Bytes(keySeeds[1], key)}
}

// place tells where a record is in its topic.
type place struct {
	partition int32
	offset    int64
}

func (p place) in(topic string) string { return fmt.Sprintf("%s/%d/%d", topic, p.partition, p.offset) }

func (p place) compare(other place) int {
	return cmp.Or(cmp.Compare(p.partition, other.partition), cmp.Compare(p.offset, other.offset))
}

// undecodedKeys collects the keys whose rows are unknown. The zero value has none.
type undecodedKeys struct {
	places map[keyHash]place
	// beyond is the place of the first record that places had no room for. Any row may be unknown then.
	beyond *place
	// published is the last result of publish, or the zero value if the keys have changed since.
	published Undecoded
}

// add notes that the latest record of a key cannot be decoded.
func (u *undecodedKeys) add(key []byte, at place) {
	hash := hashKey(key)
	if _, isListed := u.places[hash]; !isListed && len(u.places) == maxUndecoded {
		u.beyond = cmp.Or(u.beyond, &at)
		return
	}
	if u.places == nil {
		u.places = map[keyHash]place{}
	}
	u.places[hash], u.published = at, Undecoded{}
}

// remove notes that the latest record of a key was decoded.
func (u *undecodedKeys) remove(key []byte) {
	if len(u.places) == 0 {
		return
	}
	hash := hashKey(key)
	if _, isListed := u.places[hash]; !isListed {
		return
	}
	delete(u.places, hash)
	u.published = Undecoded{}
	if len(u.places) == 0 {
		u.places = nil // an empty map keeps its memory
	}
}

func (u *undecodedKeys) isEmpty() bool { return len(u.places) == 0 && u.beyond == nil }

// publish returns the current keys. It copies them only if they have changed.
func (u *undecodedKeys) publish(topic string) Undecoded {
	if u.beyond != nil {
		return Undecoded{all: fmt.Errorf("the records of more than %d keys cannot be decoded, such as that at %s; %s",
			maxUndecoded, u.beyond.in(topic), newTopicRemedy)}
	}
	if u.published.all == nil && len(u.places) > 0 {
		first := slices.MinFunc(slices.Collect(maps.Values(u.places)), place.compare)
		u.published = Undecoded{topic: topic, places: maps.Clone(u.places), all: undecodedAt(first.in(topic))}
	}
	return u.published
}

// Undecoded has the keys whose rows are unknown in a Version. The zero value has none.
type Undecoded struct {
	topic string
	// all is the result of CheckAll. If it is set and places is nil, it applies to each key.
	places map[keyHash]place
	all    error
}

// Check returns an error if the row of one of the stored keys is unknown.
func (u Undecoded) Check(keys [][]byte) error {
	if u.places == nil {
		return u.all
	}
	for _, key := range keys {
		if at, isListed := u.places[hashKey(key)]; isListed {
			return undecodedAt(at.in(u.topic))
		}
	}
	return nil
}

// CheckAll returns an error if any row is unknown.
func (u Undecoded) CheckAll() error { return u.all }

func undecodedAt(place string) error {
	return fmt.Errorf("the record at %s cannot be decoded, so the row of its key is unknown; "+
		"write a valid record or a tombstone with that key, or %s", place, newTopicRemedy)
}
