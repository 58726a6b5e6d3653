package blob

import "github.com/weirstream/weir/record"

// The index from keys to the locations of their values is only in memory. After a restart, package
// lsm reads the locations from the database in the background, and this file adds them.

// Located is the location of a value as read from the database.
type Located struct {
	slot Slot
	file uint64
}

// Restore adds locations from the database to the index, except for keys that the index already
// has. epoch is the result of IndexEpoch from before the database was read. If the index was
// cleared since, the locations may be stale: Restore then adds nothing and reports false.
func (v *Files) Restore(group record.KeyGroup, all []Located, epoch int) bool {
	v.Readers.RLock()
	defer v.Readers.RUnlock()
	if v.epoch != epoch {
		return false
	}
	slots := make([]Slot, 0, len(all))
	for _, one := range all {
		// Skip a value whose file is gone: garbage collection has moved it, and the index already
		// has the new location. The index names a file by its handle, a small number of which there
		// are only so many. A file that got none cannot be indexed, so its keys keep being looked
		// up in the database.
		if f := v.files[one.file]; f != nil && f.handle > 0 {
			one.slot.rest |= uint64(f.handle) << fileShift //nolint:gosec // a small number
			slots = append(slots, one.slot)
		}
	}
	v.index.add(group, slots)
	return true
}

// Locate returns the location in a database entry. ok is false if the value is not in a blob file.
func (v *Files) Locate(key, entry []byte) (l Located, ok bool) {
	r, ok := ParseReference(entry)
	if !ok || r.File == 0 {
		return l, false
	}
	return Located{v.index.moveOf(key, locationOf(r.at, r.size)).slot, r.File}, true
}

// IndexEpoch returns the number of calls of ClearIndex so far. Only the goroutine that calls
// ClearIndex may call it.
func (v *Files) IndexEpoch() int { return v.epoch }
