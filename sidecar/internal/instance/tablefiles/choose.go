// Package tablefiles handles the sources that read a table from a file. It makes sure that all
// instances use the same content of each file for the whole of an attempt.
//
// Only the coordinator reads the files. It copies them to the checkpoint store, where the workers
// find them and where every manifest of the attempt refers to them. When a file changes, the
// attempt is ended gracefully, and the next one loads the new content.
// docs/internals/decisions/022-file-tables.md has the reasons.
package tablefiles

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Store is the part of checkpoint.Catalog that holds the copies.
type Store interface {
	Put(ctx context.Context, name string, content []byte) (record.Blob, error)
	Content(ctx context.Context, blob record.Blob) ([]byte, error)
}

// Options describe an attempt.
type Options struct {
	Files []*topology.FileSource
	Store Store
	// Run is the unique name of the attempt in the checkpoint store. The names of the copies begin
	// with it.
	Run    string
	Logger *slog.Logger
	// Clustered is true if other instances have copies of the files, which may be newer.
	Clustered bool
}

// Set is the tables of one attempt.
type Set struct {
	opts     Options
	versions []*version
}

// NoTableError says that a source has neither a usable file nor a usable copy in the checkpoint.
type NoTableError struct {
	Source string
	Cause  error
}

// Error names the source and what is wrong with its file.
func (e *NoTableError) Error() string { return e.text(e.Cause.Error()) }

// Redacted is Error without the content of the file.
func (e *NoTableError) Redacted() string { return e.text(withoutContent(e.Cause)) }

func (e *NoTableError) text(cause string) string {
	return fmt.Sprintf("source %s has no earlier table to continue with, and cannot use its file: %s", e.Source, cause)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *NoTableError) OperatorDecides() bool { return true }

// Choose returns the tables of a new attempt. stored has those of the restored checkpoint, which
// continue unless a file can replace them.
func Choose(ctx context.Context, o Options, stored []checkpoint.TableFile) (*Set, error) {
	s := &Set{opts: o}
	for i, f := range o.Files {
		v, content, err := s.choose(ctx, f, stored)
		if err != nil {
			return nil, err
		}
		if content != nil {
			if v.Blob, err = o.Store.Put(ctx, fmt.Sprintf("%s/table-%d", o.Run, i), content); err != nil {
				return nil, fmt.Errorf("checkpoint.store: storing the file of source %s: %w", f.Name, err)
			}
			o.Logger.Info("loaded a table from its file", "source", f.Name, "file", f.Path, "rows", v.table.Len(),
				"blake3", v.table.Digest)
		}
		s.versions = append(s.versions, v)
	}
	return s, nil
}

// choose returns the version for one source, and its content unless that is stored already. The
// stored copy stays if the file is unreadable, is unchanged, or must not replace it (see
// version.refuse).
func (s *Set) choose(
	ctx context.Context, f *topology.FileSource, stored []checkpoint.TableFile,
) (*version, []byte, error) {
	// The file replaces a copy that is damaged, or that does not fit a changed pipeline.
	old, err := restore(ctx, s.opts.Store, f, stored)
	if err != nil && !errors.As(err, new(*topology.FileError)) && !errors.As(err, new(*checkpoint.CorruptError)) {
		return nil, nil, err
	}
	next, content, err := read(ctx, f, false)
	switch {
	case ctx.Err() != nil:
		return nil, nil, context.Cause(ctx)
	case old != nil && (err != nil || old.same(next) || old.refuse(next, s.opts.Clustered) != nil):
		return old, nil, nil //nolint:nilerr // Watch reports the cause
	case errors.Is(err, errChanging):
		return nil, nil, fmt.Errorf("source %s: %w", f.Name, err)
	case err != nil:
		return nil, nil, &NoTableError{f.Name, err}
	}
	return next, content, nil
}

// restore returns the stored version of a source, or nil if there is none.
func restore(
	ctx context.Context, store Store, f *topology.FileSource, stored []checkpoint.TableFile,
) (*version, error) {
	i := slices.IndexFunc(stored, func(t checkpoint.TableFile) bool { return t.Source == f.Name })
	if i < 0 {
		return nil, nil
	}
	v := &version{TableFile: stored[i], file: f}
	content, err := store.Content(ctx, v.Blob)
	if err == nil {
		v.table, err = f.Parse(content)
	}
	if err != nil {
		return nil, fmt.Errorf("the stored file of source %s: %w", f.Name, err)
	}
	return v, nil
}

// Stored returns the copies, for the workers and the manifests.
func (s *Set) Stored() (list []checkpoint.TableFile) {
	for _, v := range s.versions {
		list = append(list, v.TableFile)
	}
	return list
}

// FileOf returns the source whose copy is blob, or nil.
func (s *Set) FileOf(blob record.Blob) *topology.FileSource {
	for _, v := range s.versions {
		if v.Blob == blob {
			return v.file
		}
	}
	return nil
}

// Load returns, for a worker, the table of each source that reads a file. stored is the result of
// Set.Stored.
func Load(
	ctx context.Context, store Store, files []*topology.FileSource, stored []checkpoint.TableFile,
) (map[string]*topology.FileTable, error) {
	tables := map[string]*topology.FileTable{}
	for _, f := range files {
		v, err := restore(ctx, store, f, stored)
		if err != nil {
			return nil, err
		}
		if v != nil { // otherwise the join refuses to start
			tables[f.Name] = v.table
		}
	}
	return tables, nil
}
