package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

// Files is a checkpoint store in memory. It follows the contracts of statestore.Uploader and
// Fetcher, and can be told to fail.
type Files struct {
	mu      sync.Mutex
	content map[string][]byte
	fail    error
	uploads int
	fetched []string
	// damaged is true after Damage. Download then checks the size of a file, but not its digest.
	damaged bool
}

// FailWith makes every upload fail, until it is called with nil.
func (f *Files) FailWith(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail = err
}

// Uploads returns how many files were stored under a new name.
func (f *Files) Uploads() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.uploads
}

// Fetched returns the names of the files that were downloaded.
func (f *Files) Fetched() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.fetched)
}

// Names returns the names of all that is stored.
func (f *Files) Names() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.content))
}

// Damage flips one bit in every stored file whose name has the suffix, and turns off the digest
// check of downloads. Readers must detect corruption without that check.
func (f *Files) Damage(suffix string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.damaged = true
	for name, content := range f.content {
		if strings.HasSuffix(name, suffix) && len(content) > 0 {
			content[len(content)/2] ^= 1
		}
	}
}

// Upload stores a file.
func (f *Files) Upload(_ context.Context, name, path string) (record.Blob, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return record.Blob{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return record.Blob{}, f.fail
	}
	if old, ok := f.content[name]; ok && string(old) != string(content) {
		return record.Blob{}, fmt.Errorf("%s is stored with other content", name)
	} else if !ok {
		f.uploads++
	}
	if f.content == nil {
		f.content = map[string][]byte{}
	}
	f.content[name] = content
	return record.Blob{Name: name, Size: int64(len(content)), Digest: digest.Of(content)}, nil
}

// Download writes a stored file to path.
func (f *Files) Download(_ context.Context, blob record.Blob, path string) error {
	f.mu.Lock()
	content, ok := f.content[blob.Name]
	f.fetched = append(f.fetched, blob.Name)
	damaged := f.damaged
	f.mu.Unlock()
	if !ok || !damaged && digest.Of(content) != blob.Digest || int64(len(content)) != blob.Size {
		return errors.New(blob.Name + " is not stored, or differs")
	}
	return os.WriteFile(path, content, 0o444)
}

// Open implements statestore.Files.
func (f *Files) Open(_ context.Context, blob record.Blob) (io.ReadCloser, error) {
	content, err := f.get(blob)
	return io.NopCloser(bytes.NewReader(content)), err
}

// OpenAt implements statestore.Files.
func (f *Files) OpenAt(_ context.Context, blob record.Blob) (statestore.File, error) {
	content, err := f.get(blob)
	return part{bytes.NewReader(content)}, err
}

// part is the content of a stored file as a statestore.File.
type part struct{ io.ReaderAt }

func (part) Close() error { return nil }

func (f *Files) get(blob record.Blob) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	content, ok := f.content[blob.Name]
	if !ok {
		return nil, errors.New(blob.Name + " is not stored")
	}
	return content, nil
}

// Link implements statestore.Fetcher. Files in memory cannot be linked.
func (*Files) Link(context.Context, record.Blob, string) (bool, error) { return false, nil }
