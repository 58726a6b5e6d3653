package checkpoint

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/record"
)

// ManifestVersion is the version of a manifest with in-flight records. A manifest is written in the
// oldest version that can hold its content, so that older binaries can read it.
const ManifestVersion = 4

// ClockedManifestVersion adds the clocks of positions, and in-flight records that have a
// record.Stamp, which is their due time and origin.
const ClockedManifestVersion = 5

// CursorManifestVersion adds the cursors of sinks that copy their topic to a destination.
const CursorManifestVersion = 6

// SourcesManifestVersion adds the bound of a bounded run, and positions in other Kafka clusters.
const SourcesManifestVersion = 7

// RepairManifestVersion adds the repair of a job.
const RepairManifestVersion = 8

// ScopedManifestVersion adds to the repair its horizons, its kept outputs, and the option to write
// all rows of an output again (Correction.Rewrite).
const ScopedManifestVersion = 9

// SelectiveManifestVersion adds the kept outputs of a rollback. It also adds the tables that a
// repair compares with the job's (Repair.JobRows).
const SelectiveManifestVersion = 10

// substituteManifestVersion adds Manifest.Lost.
const substituteManifestVersion = 11

// plainInFlight is the first format of in-flight files. Later formats store the stamps of records,
// which give their place in event time, and need ClockedManifestVersion.
const plainInFlight = 1

// plainVersion is the oldest readable manifest version. Earlier ones had SHA-256 digests.
const plainVersion = 3

// ErrVersion means that a manifest was written by another version of Weir than this one knows.
var ErrVersion = errors.New("unknown version: use the version of Weir that wrote it")

// Manifest says what a checkpoint consists of. On disk it is JSON with its own digest around it:
//
//	{"version":3,"blake3":"<of the manifest's bytes>","manifest":{…}}
//
// Names and meanings of a version are never changed.
type Manifest struct {
	Job        string              `json:"job"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Attempt    record.Attempt      `json:"attempt"`
	// Run names the run of the job that wrote the checkpoint, see NewRun.
	Run string `json:"run"`
	// Instance names the process that wrote the checkpoint, for people.
	Instance string `json:"instance,omitempty"`
	// Parent is the checkpoint before, 0 at the beginning.
	Parent  record.CheckpointID `json:"parent"`
	Created time.Time           `json:"created"`
	// Transaction is the identity of the Kafka transaction that holds the checkpoint's output; zero without one.
	Transaction record.Identity `json:"transaction"`
	// Groups is the number of key groups of the job.
	Groups int `json:"key_groups"`
	// Plan is the stored job graph, against which a changed pipeline is checked for state
	// compatibility. topology.Blueprint reads it.
	Plan string `json:"plan"`
	// Outputs are the topics that hold the results, and the one that holds the witness.
	Outputs   []Topic              `json:"outputs,omitempty"`
	Positions []record.Position    `json:"positions"`
	States    []record.StateHandle `json:"states"`
	// Savepoint is the savepoint that the job was restored from, or nil if it started from scratch.
	Savepoint *Origin `json:"savepoint,omitempty"`
	// InFlight locates the in-flight records, since version 4.
	InFlight []record.InFlight `json:"in_flight,omitempty"`
	// Cursors are the next offsets to deliver from the topics of sinks, since version 6. Source is the
	// name of the sink.
	Cursors []record.Position `json:"cursors,omitempty"`
	// Bound is nil unless a bounded run took the checkpoint, since version 7.
	Bound *Bound `json:"bound,omitempty"`
	// TableFiles are stored copies of the files from which sources have loaded their tables, since
	// version 7.
	TableFiles []TableFile `json:"table_files,omitempty"`
	// Repair describes the rebuild or rollback in progress, or is nil. It exists since version 8.
	Repair *Repair `json:"repair,omitempty"`
	// Lost is nil unless the manifest is a substitute, since version 11. It is then the manifest that
	// the commit record names, and that the store has lost, or some of whose files it has lost.
	//
	// weir rebuild stores a substitute with the number of that checkpoint, with all that is still known
	// of it, and without state. The rebuild follows it as it would follow the checkpoint. Nothing can
	// be restored from it.
	Lost *record.Blob `json:"lost,omitempty"`
	// Written tells a repair which records in the output topics belong to this checkpoint. It is nil
	// without a transaction, and in a manifest without the appendix. It has no JSON field, because
	// packed stores it as an extra entry of States.
	Written *Written `json:"-"`
	// Damage has the known faults of the results, and Totals the counts of dropped records over the
	// job's life. Rates tells how often its fields occur and its joins match. They too are stored as
	// entries of States; see lasting.go.
	Damage damage.List `json:"-"`
	Totals totals.List `json:"-"`
	Rates  rates.Table `json:"-"`
	// Era tells since when the job has run this pipeline. It is stored in the same way.
	Era Era `json:"-"`
	// Marks tells how old the unread input can be. It is stored in the same way.
	Marks readmark.List `json:"-"`
	// Sinks is stored in the same way too.
	Sinks Sinks `json:"-"`
}

// version returns the oldest manifest version that can represent m.
func (m *Manifest) version() int {
	if m.Lost != nil {
		return substituteManifestVersion
	}
	if m.Repair != nil && m.Repair.RecordVersion() == SelectiveRecordVersion {
		return SelectiveManifestVersion
	}
	if m.Repair != nil && m.Repair.RecordVersion() == RepairRecordVersion {
		return ScopedManifestVersion
	}
	if m.Repair != nil {
		return RepairManifestVersion
	}
	if m.Bound != nil || hasRemotes(m.Positions) {
		return SourcesManifestVersion
	}
	if len(m.TableFiles) > 0 {
		return TableFileManifestVersion
	}
	if len(m.Cursors) > 0 {
		return CursorManifestVersion
	}
	stamped := func(f record.InFlight) bool { return f.Format > plainInFlight }
	if HasClocks(m.Positions) || slices.ContainsFunc(m.InFlight, stamped) {
		return ClockedManifestVersion
	}
	if len(m.InFlight) > 0 {
		return ManifestVersion
	}
	return plainVersion
}

// HasClocks reports whether a position belongs to a source with event time or to a table.
func HasClocks(positions []record.Position) bool {
	return slices.ContainsFunc(positions, func(p record.Position) bool { return p.Clock != record.Clock{} })
}

// hasRemotes reports whether a position is in another Kafka cluster.
func hasRemotes(positions []record.Position) bool {
	return slices.ContainsFunc(positions, func(p record.Position) bool { return subscription.IsRemote(p.Topic) })
}

// Origin names a savepoint that a job was restored from.
type Origin struct {
	// Name is the reference by which the savepoint was given to the job. Digest is the digest of
	// its savepoint.json.
	Name   string `json:"name"`
	Digest string `json:"blake3"`
	// Replayed is the job's last checkpoint before the restore, if the restore went back to an
	// older state, so that the job writes the results since the savepoint again. Otherwise it is 0.
	Replayed record.CheckpointID `json:"replayed,omitempty"`
}

// Topic is a topic as it was when a checkpoint was taken. Partitions is the number of partitions
// that the job wrote to. It can be less than the topic has, if partitions were added later.
type Topic struct {
	Topic      string         `json:"topic"`
	ID         record.TopicID `json:"topic_id"`
	Partitions int            `json:"partitions"`
}

// envelope is a manifest on disk. Manifest stays raw, because Digest covers exactly those bytes.
type envelope struct {
	Version  int             `json:"version"`
	Digest   string          `json:"blake3"`
	Manifest json.RawMessage `json:"manifest"`
}

// Encode returns the manifest as it is stored, or every fault of it. A manifest of more than 1 GiB
// fails with ErrTooLarge.
func (m *Manifest) Encode() ([]byte, error) { return m.encode(maxManifest) }

// encode does the work of Encode with a limit in bytes. It checks the size twice: that of the
// inline state before it encodes anything, and that of the whole result.
func (m *Manifest) encode(limit int64) ([]byte, error) {
	if err := m.checkSize(m.inlineBytes(), limit); err != nil { // encoding it would take gigabytes
		return nil, err
	}
	if err := m.Validate(); err != nil {
		return nil, err
	}
	body, err := json.Marshal(m.packed())
	if err != nil {
		return nil, err
	}
	content := fmt.Appendf(nil, "{\"version\":%d,\"blake3\":\"%s\",\"manifest\":%s}\n", m.version(), digest.Of(body), body)
	if err := m.checkSize(int64(len(content)), limit); err != nil {
		return nil, err
	}
	return content, nil
}

// Decode reads what Encode wrote, and nothing else.
func Decode(content []byte) (*Manifest, error) {
	var version struct{ Version int }
	if err := json.Unmarshal(content, &version); err != nil {
		return nil, err
	}
	if version.Version < plainVersion || version.Version > substituteManifestVersion {
		return nil, fmt.Errorf("version %d: %w", version.Version, ErrVersion)
	}
	var e envelope
	if err := strict(content, &e); err != nil {
		return nil, err
	}
	if got := digest.Of(e.Manifest); got != e.Digest {
		return nil, fmt.Errorf("its digest is %s, %s was written", got, e.Digest)
	}
	m := new(Manifest)
	if err := strict(e.Manifest, m); err != nil {
		return nil, err
	}
	if err := m.unpack(); err != nil {
		return nil, err
	}
	if err := m.unpackLasting(); err != nil {
		return nil, err
	}
	if e.Version != m.version() {
		return nil, fmt.Errorf("it is written as version %d, which does not have its content", e.Version)
	}
	return m, m.Validate()
}

// strict decodes one JSON value that has no unknown fields and nothing behind it.
func strict(content []byte, to any) error {
	d := json.NewDecoder(bytes.NewReader(content))
	d.DisallowUnknownFields()
	if err := d.Decode(to); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows the end")
	}
	return nil
}

// faults collects validation errors.
type faults []error

func (f *faults) add(bad bool, format string, args ...any) {
	if bad {
		*f = append(*f, fmt.Errorf(format, args...))
	}
}

// Validate reports all validation errors of m at once.
func (m *Manifest) Validate() error {
	var f faults
	f.add(!contract.ValidElement(m.Job), "job %q: must be letters, digits, dots, dashes or underscores", m.Job)
	f.add(m.Checkpoint < 1, "checkpoint %d: must be at least 1", m.Checkpoint)
	f.add(m.Attempt < 1, "attempt %d: must be at least 1", m.Attempt)
	attempt, ok := RunAttempt(m.Run)
	f.add(!ok || attempt != m.Attempt, "run %q does not belong to attempt %d", m.Run, m.Attempt)
	f.add(m.Parent < 0 || m.Parent >= m.Checkpoint, "parent %d: must be before checkpoint %d", m.Parent, m.Checkpoint)
	f.add(m.Groups < 1 || m.Groups > 1<<16, "%d key groups: must be between 1 and 65536", m.Groups)
	checkPositions(&f, m.Positions)
	checkPositions(&f, m.Cursors)
	m.Bound.check(&f)
	m.checkStates(&f)
	m.Repair.check(&f)
	checkInFlight(&f, m.InFlight)
	checkTableFiles(&f, m.TableFiles)
	return errors.Join(f...)
}

// checkPositions requires each position to be complete, and each partition of a source to occur
// once. The leader epoch -1 is valid, and means that it is unknown.
func checkPositions(f *faults, positions []record.Position) {
	type place struct {
		source    string
		partition int32
	}
	seen := map[place]bool{}
	for _, p := range positions {
		at := place{p.Source, p.Partition}
		f.add(p.Source == "" || p.Topic == "", "position without a source or a topic")
		f.add(p.Partition < 0 || p.Offset < 0 || p.LeaderEpoch < -1, "position of %s/%d: negative figures",
			p.Source, p.Partition)
		f.add(p.Clock.InitialEnd < 0, "position of %s/%d: negative initial end offset", p.Source, p.Partition)
		f.add(seen[at], "position of %s/%d: given twice", p.Source, p.Partition)
		seen[at] = true
	}
}

// checkStates requires at most one complete handle for each operator in each subtask, with key
// groups that the job has. Handles may share a file if they agree on its size and digest.
func (m *Manifest) checkStates(f *faults) {
	type owner struct {
		subtask  int
		operator string
	}
	seen, blobs := map[owner]bool{}, map[string]record.Blob{}
	for _, s := range m.States {
		of, at := fmt.Sprintf("state of operator %q in subtask %d", s.Operator, s.Subtask), owner{s.Subtask, s.Operator}
		f.add(s.Subtask < 0 || s.Operator == "" || seen[at], "%s: given twice, or not named", of)
		f.add(s.Backend == "" || s.Format < 1, "%s: no back end or format", of)
		f.add(len(s.Paths) != len(s.Blobs), "%s: %d files with %d names", of, len(s.Blobs), len(s.Paths))
		seen[at] = true
		for _, g := range s.KeyGroups {
			if g < 0 || int(g) >= m.Groups {
				*f = append(*f, fmt.Errorf("%s: key group %d of %d", of, g, m.Groups))
			}
		}
		for _, b := range s.Blobs {
			checkBlob(f, b, blobs)
		}
	}
}

// checkBlob checks a file of state, and adds it to seen. It avoids faults.add, whose arguments would
// be allocated for each file at each checkpoint.
func checkBlob(f *faults, b record.Blob, seen map[string]record.Blob) {
	if !ValidName(b.Name) || b.Size < 0 || !digest.Valid(b.Digest) {
		*f = append(*f, fmt.Errorf("file %q: bad name, size or digest", b.Name))
	}
	if other, ok := seen[b.Name]; ok && other != b {
		*f = append(*f, fmt.Errorf("file %s: two contents", b.Name))
	}
	seen[b.Name] = b
}

// checkInFlight requires at most one file of in-flight records for each subtask. The file must not
// be empty, and each of its channels must have records and name their receivers.
func checkInFlight(f *faults, list []record.InFlight) {
	seen := map[int]bool{}
	for _, s := range list {
		of := fmt.Sprintf("what subtask %d had in flight", s.Subtask)
		f.add(s.Subtask < 0 || seen[s.Subtask], "%s: given twice, or of no subtask", of)
		f.add(s.Format < 1 || s.Subtasks < 1 || len(s.Channels) == 0, "%s: no format, subtasks or channels", of)
		f.add(!ValidName(s.Blob.Name) || s.Blob.Size < 1 || !digest.Valid(s.Blob.Digest),
			"%s: file %q: bad name, size or digest", of, s.Blob.Name)
		seen[s.Subtask] = true
		for _, c := range s.Channels {
			f.add(len(c.Into) == 0 || c.From < 0 || c.To < 0 || c.Records < 1,
				"%s: a channel from %d to %d with %d records into %q", of, c.From, c.To, c.Records, c.Into)
		}
	}
}

// Blobs returns the files that the checkpoint refers to, each once.
func (m *Manifest) Blobs() []record.Blob {
	var blobs []record.Blob
	seen := map[string]bool{}
	for _, s := range m.States {
		for _, b := range s.Blobs {
			if !seen[b.Name] {
				blobs = append(blobs, b)
			}
			seen[b.Name] = true
		}
	}
	for _, s := range m.InFlight {
		blobs = append(blobs, s.Blob)
	}
	return appendTableBlobs(blobs, m.TableFiles)
}
