package stage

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
	// bytes is the size of current.
	bytes int
}

func (d *deletions) add(key []byte, v version) {
	if d.current == nil {
		d.current, d.previous = map[string]version{}, map[string]version{}
	}
	if d.bytes >= generationBytes {
		clear(d.previous)
		d.current, d.previous, d.bytes = d.previous, d.current, 0
	}
	d.current[string(key)] = v
	d.bytes += len(key) + deletionBytes
}

// find returns the version of the key's last tombstone, or noVersion.
func (d *deletions) find(key []byte) version {
	if v, found := d.current[string(key)]; found {
		return v
	}
	if v, found := d.previous[string(key)]; found {
		return v
	}
	return noVersion
}
