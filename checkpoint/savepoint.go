package checkpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
)

// This file has the format of a savepoint. savepoints.go writes, reads and deletes savepoints in a
// store.

// SavepointVersion is the oldest format version, which has none of the additions below.
// DecodeSavepoint reads every version that a release of Weir has written.
const SavepointVersion = 2

// ClockedSavepointVersion adds the clocks of positions. It is written only if a position has one.
const ClockedSavepointVersion = 3

// CursorSavepointVersion adds the cursors of sinks that copy their topic to a destination. It is
// written only if there is a cursor.
const CursorSavepointVersion = 4

// InFlightSavepointVersion adds in-flight records. It is written only if the checkpoint has some.
const InFlightSavepointVersion = 5

// RemoteSavepointVersion adds positions in other Kafka clusters. It is written only if there is one.
const RemoteSavepointVersion = 6

// WrittenSavepointVersion adds the offsets of upsert topics (Savepoint.Written). It also adds
// record.Clock.Ahead, an event time that is too far in the future to have raised the watermark yet.
const WrittenSavepointVersion = 7

// damageSavepointVersion adds the known damage. It is written only if there is some.
const damageSavepointVersion = 8

// marksSavepointVersion adds the marks of the positions, the offsets of append topics, and the
// damage of late records. It is written only if there is one of those.
const marksSavepointVersion = 9

// Savepoint is the state of a job at one committed checkpoint, in a form that depends on no back
// end, parallelism or other file of the job. It is kept until somebody deletes it. On disk it is a
// directory with savepoint.json, which has the same envelope as a manifest,
//
//	{"version":2,"blake3":"<of the savepoint's bytes>","savepoint":{…}}
//
// and the files that it names. The names are relative, so the directory can be copied anywhere.
// savepoint.json is written last, and a directory without it is not a savepoint. Names and meanings
// of a version are never changed.
//
// A file holds entries of one operator: table, key group, key and value, sorted in that order, as
// blocks that package statestore describes (WEIRDUMP, version 2). The operator's fields in Plan
// define the encoding of the values.
type Savepoint struct {
	Name string `json:"name"`
	Job  string `json:"job"`
	// Created is when the savepoint was made, Taken when its checkpoint was.
	Created time.Time `json:"created"`
	Taken   time.Time `json:"taken"`
	// Weir is the version that made it.
	Weir       string              `json:"weir"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	// Manifest is the digest of the checkpoint's manifest.
	Manifest string `json:"manifest_blake3"`
	// Groups is the number of key groups that the entries are sorted by. A job may restore the
	// savepoint with a different number.
	Groups int `json:"key_groups"`
	// Plan describes sources, operators and sinks of the pipeline, and what the operators keep;
	// topology.Blueprint reads it.
	Plan json.RawMessage `json:"plan"`
	// Outputs and Positions are those of the checkpoint.
	Outputs   []Topic           `json:"outputs,omitempty"`
	Positions []record.Position `json:"positions"`
	States    []SavedState      `json:"states"`
	// Cursors are those of the checkpoint, since version 4.
	Cursors []record.Position `json:"cursors,omitempty"`
	// InFlight are the in-flight records of the checkpoint, since version 5. Their files have the
	// same format as in a checkpoint, and are named relative to the savepoint's directory.
	InFlight []record.InFlight `json:"in_flight,omitempty"`
	// TableFiles are the checkpoint's copies of the files from which sources read their tables,
	// since version 6. They too are named relative to the savepoint's directory.
	TableFiles []TableFile `json:"table_files,omitempty"`
	// Written relates the checkpoint to the records in the output topics, since version 7. It is
	// set only if the job has an upsert topic.
	Written *Written `json:"written,omitempty"`
	// Damage is that of the checkpoint, since version 8.
	Damage damage.List `json:"damage,omitempty"`
	// Marks are those of the checkpoint, since version 9.
	Marks readmark.List `json:"read_marks,omitempty"`
	// Appended is Written.Appended of the checkpoint, since version 9.
	Appended []Appended `json:"appended,omitempty"`
}

// SavedState is the state of one operator.
type SavedState struct {
	Operator string `json:"operator"`
	Entries  int64  `json:"entries"`
	// Format is the version of the files' blocks.
	Format int `json:"format"`
	// Files are named relative to the savepoint's directory.
	Files []record.Blob `json:"files"`
}

type savepointEnvelope struct {
	Version   int             `json:"version"`
	Digest    string          `json:"blake3"`
	Savepoint json.RawMessage `json:"savepoint"`
}

// version returns the oldest version that can hold s.
func (s *Savepoint) version() int {
	if len(s.Marks) > 0 || len(s.Appended) > 0 || slices.ContainsFunc(s.Damage, isLate) {
		return marksSavepointVersion
	}
	if len(s.Damage) > 0 {
		return damageSavepointVersion
	}
	if s.Written != nil || slices.ContainsFunc(s.Positions, isAhead) {
		return WrittenSavepointVersion
	}
	if hasRemotes(s.Positions) {
		return RemoteSavepointVersion
	}
	if len(s.TableFiles) > 0 {
		return TableFileSavepointVersion
	}
	if len(s.InFlight) > 0 {
		return InFlightSavepointVersion
	}
	if len(s.Cursors) > 0 {
		return CursorSavepointVersion
	}
	if HasClocks(s.Positions) {
		return ClockedSavepointVersion
	}
	return SavepointVersion
}

// Encode returns the stored form of the savepoint, or all its validation errors.
func (s *Savepoint) Encode() ([]byte, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	body, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "{\"version\":%d,\"blake3\":\"%s\",\"savepoint\":%s}\n",
		s.version(), digest.Of(body), body), nil
}

// DecodeSavepoint parses the output of Encode. It rejects unknown versions and fields, a wrong
// digest, and content that is not valid.
func DecodeSavepoint(content []byte) (*Savepoint, error) {
	var version struct{ Version int }
	if err := json.Unmarshal(content, &version); err != nil {
		return nil, err
	}
	if version.Version < SavepointVersion || version.Version > marksSavepointVersion {
		return nil, fmt.Errorf("version %d of a savepoint: %w", version.Version, ErrVersion)
	}
	var e savepointEnvelope
	if err := strict(content, &e); err != nil {
		return nil, err
	}
	if got := digest.Of(e.Savepoint); got != e.Digest {
		return nil, fmt.Errorf("its digest is %s, %s was written", got, e.Digest)
	}
	s := new(Savepoint)
	if err := strict(e.Savepoint, s); err != nil {
		return nil, err
	}
	if e.Version != s.version() {
		return nil, fmt.Errorf("the savepoint is marked as version %d, but its content is that of version %d",
			e.Version, s.version())
	}
	return s, s.Validate()
}

// Validate reports all validation errors of s at once.
func (s *Savepoint) Validate() error {
	var f faults
	f.add(!contract.ValidElement(s.Name), "savepoint %q: must be letters, digits, dots, dashes or underscores", s.Name)
	f.add(!contract.ValidElement(s.Job), "job %q: must be letters, digits, dots, dashes or underscores", s.Job)
	f.add(s.Checkpoint < 1, "checkpoint %d: must be at least 1", s.Checkpoint)
	f.add(s.Groups < 1 || s.Groups > 1<<16, "%d key groups: must be between 1 and 65536", s.Groups)
	f.add(len(s.Plan) == 0, "no description of the pipeline")
	checkPositions(&f, s.Positions)
	checkPositions(&f, s.Cursors)
	checkInFlight(&f, s.InFlight)
	checkTableFiles(&f, s.TableFiles)
	seen := map[string]bool{}
	for _, st := range s.States {
		f.add(st.Operator == "" || seen[st.Operator], "state of operator %q: given twice, or not named", st.Operator)
		f.add(st.Format < 1 || st.Entries < 0, "state of operator %q: format %d, %d entries",
			st.Operator, st.Format, st.Entries)
		seen[st.Operator] = true
		for _, b := range st.Files {
			f.add(!ValidName(b.Name) || b.Size < 0 || !digest.Valid(b.Digest), "file %q: bad name, size or digest", b.Name)
		}
	}
	return errors.Join(f...)
}

// Size is the number of files, and of the bytes in them.
func (s *Savepoint) Size() (files int, bytes int64) {
	for _, b := range s.files() {
		files, bytes = files+1, bytes+b.Size
	}
	return files, bytes
}

// files returns the files of the state, of the in-flight records and of the tables.
func (s *Savepoint) files() (files []record.Blob) {
	for _, st := range s.States {
		files = append(files, st.Files...)
	}
	for _, h := range s.InFlight {
		files = append(files, h.Blob)
	}
	return appendTableBlobs(files, s.TableFiles)
}
