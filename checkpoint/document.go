package checkpoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/weirstream/weir/internal/formats/digest"
)

// This file stores the small JSON documents of a job, such as the request for a rollback. A
// document is written in the oldest version that can hold its content, so that a binary that knows
// only that version can read it.

// documentVersion is the first version of every kind of document. Only a repairRecord has later
// ones.
const documentVersion = 1

// RepairRecordVersion adds to rebuild requests and their outcomes: horizons, kept outputs, and the
// option to write all rows of an output again (Correction.Rewrite).
const RepairRecordVersion = 2

// SelectiveRecordVersion lets a rebuild or a rollback name the queries that it keeps. It also lets a
// rebuild take tables from the job's state instead of reading their topics again.
const SelectiveRecordVersion = 3

// recoveryRecordVersion lets a rebuild reload tables, count late records, and follow a lost
// checkpoint. No document has version 4.
const recoveryRecordVersion = 5

// repairRecord is a document with several versions.
type repairRecord interface {
	// RecordVersion returns the oldest version that can hold the document.
	RecordVersion() int
}

// versionsOf returns the oldest version that can hold d, and the latest version of its kind.
func versionsOf(d document) (needed, latest int) {
	if r, isRebuild := d.(*Rebuild); isRebuild {
		return r.RecordVersion(), recoveryRecordVersion
	}
	if r, isRepair := d.(repairRecord); isRepair {
		return r.RecordVersion(), SelectiveRecordVersion
	}
	return documentVersion, documentVersion
}

// maxDocument bounds the file of a document, in bytes. Documents can grow with the job: a Replay,
// for example, has about 150 bytes per partition.
const maxDocument = 64 << 20

// document is the content of a small file in the store.
type document interface {
	// validate reports every fault of the document.
	validate() error
}

// documentEnvelope is a document on disk: {"version":1,"blake3":"<of content>","content":{…}}.
type documentEnvelope struct {
	Version int             `json:"version"`
	Digest  string          `json:"blake3"`
	Content json.RawMessage `json:"content"`
}

func encodeDocument(d document) ([]byte, error) {
	if err := d.validate(); err != nil {
		return nil, err
	}
	body, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	version, _ := versionsOf(d)
	return fmt.Appendf(nil, "{\"version\":%d,\"blake3\":\"%s\",\"content\":%s}\n",
		version, digest.Of(body), body), nil
}

// decodeDocument checks the version and the digest of a stored document, and decodes it into d. It
// reads the version alone first, so that a file of a later release fails with ErrVersion and not
// with an unknown field.
func decodeDocument(content []byte, d document) error {
	var version struct{ Version int }
	if err := json.Unmarshal(content, &version); err != nil {
		return err
	}
	if _, latest := versionsOf(d); version.Version < documentVersion || version.Version > latest {
		return fmt.Errorf("version %d: %w", version.Version, ErrVersion)
	}
	var e documentEnvelope
	if err := strict(content, &e); err != nil {
		return err
	}
	if got := digest.Of(e.Content); got != e.Digest {
		return fmt.Errorf("its digest is %s, %s was written", got, e.Digest)
	}
	if err := strict(e.Content, d); err != nil {
		return err
	}
	if needed, _ := versionsOf(d); needed != e.Version {
		return fmt.Errorf("it is marked as version %d, but its content is that of version %d", e.Version, needed)
	}
	return d.validate()
}

// ErrUnreadable means that a document, such as an upgrade record or a rollback request, is damaged
// or has an unknown version.
var ErrUnreadable = errors.New("cannot be read")

func (c *Catalog) writeDocument(ctx context.Context, name string, d document) error {
	content, err := encodeDocument(d)
	if err == nil {
		_, err = c.store.Create(ctx, name, content)
	}
	if err != nil {
		return fmt.Errorf("storing %s: %w", name, err)
	}
	return nil
}

func (c *Catalog) readDocument(ctx context.Context, name string, d document) error {
	f, err := c.store.Open(ctx, name)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(io.LimitReader(f, maxDocument))
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	if err := decodeDocument(content, d); err != nil {
		return fmt.Errorf("%s in the checkpoint store %w: %w", name, ErrUnreadable, err)
	}
	return nil
}

// readOptional returns a document, or nil if its file does not exist.
func readOptional[T any, D interface {
	*T
	document
}](ctx context.Context, c *Catalog, name string) (*T, error) {
	d := new(T)
	switch err := c.readDocument(ctx, name, D(d)); {
	case errors.Is(err, ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return d, nil
}
