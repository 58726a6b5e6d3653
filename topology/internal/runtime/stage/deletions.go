package stage

import "github.com/weirstream/weir/topology/internal/runtime/keyindex"

// The state keeps a deleted key until the job has read what Kafka had at that time; see
// kept_deletions.go. But an older change can also be written after the tombstone, as by a mirror that
// lags. A table without event time therefore remembers its last deletions in memory too.

// The deletions are kept in two maps, called generations. When the current one reaches
// generationBytes, it replaces the previous one, whose keys are forgotten. A key counts with its
// length plus deletionBytes, which covers its slot in the map.
const generationBytes, deletionBytes = 1 << 20, 64

// deletions remembers the most recently deleted keys of a table without event time, each with the
// version of its tombstone, which tells whether another change is older.
type deletions struct {
	current, previous map[string]version
	// both has the keys of the two maps. Nearly all new keys were never deleted, and unlike the maps,
	// the filter is small enough to stay in the processor's cache.
	both keyindex.Filter
	// bytes is the size of current.
	bytes int
}

func (d *deletions) add(key []byte, v version) {
	if d.current == nil {
		d.current, d.previous = map[string]version{}, map[string]version{}
		d.both = keyindex.NewFilter(2 * generationBytes / deletionBytes)
	}
	if d.bytes >= generationBytes {
		d.forgetPrevious()
	}
	d.current[string(key)] = v
	d.both.Add(key)
	d.bytes += len(key) + deletionBytes
}

// forgetPrevious makes the current generation the previous one, and begins an empty one.
func (d *deletions) forgetPrevious() {
	clear(d.previous)
	d.current, d.previous, d.bytes = d.previous, d.current, 0
	d.both.Forget()
	for key := range d.previous {
		d.both.Add([]byte(key))
	}
}

// find returns the version of the key's last tombstone, or noVersion.
func (d *deletions) find(key []byte) version {
	if !d.both.MayHave(key) {
		return noVersion
	}
	if v, found := d.current[string(key)]; found {
		return v
	}
	if v, found := d.previous[string(key)]; found {
		return v
	}
	return noVersion
}
