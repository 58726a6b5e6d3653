package statestore

import (
	"bufio"
	"context"
	"errors"
	"os"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// DumpFormat is the version of the files that DumpFile writes, and of the blocks of a savepoint.
const DumpFormat = snapfile.Version

// fileBuffer is the size of the write buffer of a DumpFile, in bytes. The block that is being
// filled takes further memory.
const fileBuffer = 64 << 10

// DumpFile writes state into a file that every backend can restore. One goroutine uses it.
type DumpFile struct {
	file   *os.File
	buffer *bufio.Writer
	dump   snapfile.Writer
	block  int    // the size in bytes at which a block of entries is written
	groups []bool // by key group: whether it has an entry
}

// CreateDump creates a snapshot file for a job with the given number of key groups. block is the
// size in bytes at which buffered entries are written, which bounds the writer's memory.
func CreateDump(path string, groups, block int) (*DumpFile, error) {
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	d := &DumpFile{file: f, buffer: bufio.NewWriterSize(f, fileBuffer), block: block, groups: make([]bool, groups)}
	return d, d.dump.Start(d.buffer, groups)
}

// Add appends an entry. The file is smallest if the entries of one table and key group are
// consecutive.
func (d *DumpFile) Add(e Entry) error {
	if err := d.dump.Append(snapfile.Entry{Table: e.Table, Group: e.Group, Key: e.Key, Value: e.Value},
		d.block); err != nil {
		return err
	}
	d.groups[e.Group] = true
	return nil
}

// Groups are the key groups that have entries.
func (d *DumpFile) Groups() []record.KeyGroup {
	var groups []record.KeyGroup
	for g, used := range d.groups {
		if used {
			groups = append(groups, record.KeyGroup(g))
		}
	}
	return groups
}

// Close finishes the file without syncing it. The upload makes it durable.
func (d *DumpFile) Close() error {
	err := d.dump.Finish()
	if err == nil {
		err = d.buffer.Flush()
	}
	return errors.Join(err, d.file.Close())
}

// ReadDump calls visit for each entry of a file that DumpFile wrote. groups is the job's number of
// key groups.
func ReadDump(ctx context.Context, path string, groups int, visit func(Entry) error) error {
	return snapfile.ReadFile(path, groups, func(e snapfile.Entry) error {
		if e.Deleted { // a DumpFile never writes a deletion
			return layout.ErrCorrupt
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return visit(Entry{Table: e.Table, Group: e.Group, Key: e.Key, Value: e.Value})
	})
}

// Handle returns the state handle from which a subtask can restore the file, once it is uploaded as
// blob.
func (d *DumpFile) Handle(operator string, subtask int, file string, blob record.Blob) record.StateHandle {
	return record.StateHandle{
		Subtask: subtask, Operator: operator, Backend: string(FS), Format: snapfile.Version, KeyGroups: d.Groups(),
		Blobs: []record.Blob{blob}, Paths: []string{file},
	}
}
