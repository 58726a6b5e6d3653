package tablefiles

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/topology"
)

// version is one content of a file.
type version struct {
	checkpoint.TableFile
	file  *topology.FileSource
	table *topology.FileTable
}

var errChanging = errors.New("is still being written")

// read returns the version in a file and the file's bytes. The file must stay unchanged for the
// duration f.Settle, so that a half-written file is not used. The age of the file counts towards
// that period, unless changed is true because the caller has just seen the file change. read
// returns errChanging if the file changes meanwhile.
func read(ctx context.Context, f *topology.FileSource, changed bool) (*version, []byte, error) {
	before, err := os.Stat(f.Path)
	if err != nil {
		return nil, nil, err
	}
	modified, wait := before.ModTime(), f.Settle
	// A modification time in the future is replaced by now. Otherwise later versions of the file
	// would look older than this one, and version.refuse would reject them in a cluster.
	if age := time.Since(modified); age < 0 {
		modified = time.Now()
	} else if !changed {
		wait -= min(age, wait)
	}
	if err := sleep.For(ctx, wait); err != nil {
		return nil, nil, err
	}
	content, err := f.Content()
	if err != nil {
		return nil, nil, err
	}
	if after, _ := os.Stat(f.Path); !unchanged(before, after) {
		return nil, nil, fmt.Errorf("%s %w", f.Path, errChanging)
	}
	v := &version{
		TableFile: checkpoint.TableFile{Source: f.Name, Name: filepath.Base(f.Path), Modified: modified.UTC()}, file: f,
	}
	v.table, err = f.Parse(content)
	return v, content, err
}

// unchanged compares two results of os.Stat, which may be nil.
func unchanged(a, b os.FileInfo) bool {
	return a != nil && b != nil && os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// same reports whether next has the content and the file name of v.
func (v *version) same(next *version) bool {
	return v.table.Digest == next.table.Digest && v.Name == next.Name
}

// refuse tells why a different and valid version must not replace v, or returns nil.
func (v *version) refuse(next *version, clustered bool) error {
	switch path := v.file.Path; {
	case next.Name != v.Name: // the pipeline names another file, which is always accepted
	case clustered && next.Modified.Before(v.Modified):
		return fmt.Errorf("%s on this instance is older than the table; update it, "+
			"or touch it to go back to its content", path)
	case next.table.OpenEnded && !v.table.OpenEnded:
		return fmt.Errorf("%s may be cut off, because it no longer ends with a line break; add one if it is complete", path)
	case next.table.Len() == 0 && v.table.Len() > 0:
		return fmt.Errorf("%s may be cut off, because it has no rows; to empty the table, "+
			"leave a row with an unused key", path)
	}
	return nil
}

// withoutContent returns the message of err without any text from the file. It is for the status,
// which other machines can read, and which must therefore not show the table's data.
func withoutContent(err error) string {
	if bad, ok := errors.AsType[*topology.FileError](err); ok {
		return bad.Place + " is invalid; the log and weir validate tell why"
	}
	return err.Error()
}
