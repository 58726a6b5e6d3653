package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

func sample(id record.CheckpointID) *checkpoint.Manifest {
	return &checkpoint.Manifest{
		Job: "job", Checkpoint: id, Attempt: 3, Run: "000003.abc", Parent: id - 1,
		Created:     time.Date(2026, 1, 31, 12, 0, 0, 5, time.UTC),
		Transaction: record.Identity{TransactionalID: "job-0", ProducerID: 1000, Epoch: 7},
		Groups:      128, Plan: "f00d",
		Positions: []record.Position{
			{Source: "in", Topic: "t", TopicID: record.TopicID{1}, Partition: 2, Offset: 17, LeaderEpoch: -1},
		},
		States: []record.StateHandle{{
			Subtask: 1, Operator: "count", Backend: "fs", Format: 1, KeyGroups: []record.KeyGroup{1, 3}, Paths: []string{"dump"},
			Blobs: []record.Blob{{Name: "job/shared/000003.abc/1/dump", Size: 5, Digest: strings.Repeat("0", 64)}},
		}},
	}
}

// inFlight is sample with records in flight.
func inFlight(id record.CheckpointID) *checkpoint.Manifest {
	m := sample(id)
	m.InFlight = []record.InFlight{{
		Subtask: 1, Format: 1, Subtasks: 2, Sources: []string{"in"},
		Channels: []record.Channel{{Edge: "in to count", From: 0, To: 1, Into: []string{"operator count"}, Records: 7}},
		Blob:     record.Blob{Name: "job/shared/000003.abc/in-flight-9-1", Size: 70, Digest: strings.Repeat("1", 64)},
	}}
	return m
}

// clocked returns the positions of a source with event time, of an empty partition, and of a table.
func clocked() []record.Position {
	return []record.Position{
		{
			Source: "in", Topic: "t", Offset: 17,
			Clock: record.Clock{Timed: true, Watermark: 1_770_000_000_000, Greatest: 1_770_000_005_000},
		},
		{
			Source: "in", Topic: "t", Partition: 1,
			Clock: record.Clock{Timed: true, Watermark: record.NoTime, Greatest: record.NoTime},
		},
		{Source: "rows", Topic: "r", Offset: 3, Clock: record.Clock{Measured: true, InitialEnd: 9}},
	}
}

// timed is inFlight with clocks and stamped records.
func timed(id record.CheckpointID) *checkpoint.Manifest {
	m := inFlight(id)
	m.Positions, m.InFlight[0].Format = clocked(), 2
	return m
}

func TestClocksOrStampsAloneNeedVersion5(t *testing.T) {
	clocks, stamps := sample(9), inFlight(9)
	clocks.Positions, stamps.InFlight[0].Format = clocked(), 2
	for _, m := range []*checkpoint.Manifest{clocks, stamps} {
		content, err := m.Encode()
		if err != nil || !bytes.HasPrefix(content, []byte(`{"version":5,`)) {
			t.Fatalf("written as %s, %v", content, err)
		}
		if _, err := checkpoint.Decode(bytes.Replace(content, []byte(`"version":5`), []byte(`"version":4`), 1)); err == nil {
			t.Errorf("version 4 is read with the content of %s", content)
		}
	}
}

func TestManifestReadsBack(t *testing.T) {
	for _, want := range []*checkpoint.Manifest{sample(9), inFlight(9), timed(9)} {
		content, err := want.Encode()
		if err != nil {
			t.Fatal(err)
		}
		got, err := checkpoint.Decode(content)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("read back as %+v, %v", got, err)
		}
	}
}

// TestManifestOnDisk holds what each version looks like: released versions never change. Where
// nothing is in flight the first one is written.
func TestManifestOnDisk(t *testing.T) {
	for file, m := range map[string]*checkpoint.Manifest{"manifest-v3.json": sample(9), "manifest-v4.json": inFlight(9),
		"manifest-v5.json": timed(9),
		"manifest-v6.json": delivering(9)} {
		want, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := m.Encode(); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%s is written as\n%s(%v), it was\n%s", file, got, err, want)
		}
		if got, err := checkpoint.Decode(want); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%s is read as %+v (%v)", file, got, err)
		}
	}
}

func cursors() []record.Position {
	return []record.Position{
		{Source: "mail", Topic: "mails", TopicID: record.TopicID{7}, Partition: 1, Offset: 41, LeaderEpoch: 2},
	}
}

func delivering(id record.CheckpointID) *checkpoint.Manifest {
	m := sample(id)
	m.Cursors = cursors()
	return m
}

func TestAVersionHasItsContent(t *testing.T) {
	content, err := inFlight(9).Encode()
	if err != nil {
		t.Fatal(err)
	}
	if m, err := checkpoint.Decode(bytes.Replace(content, []byte(`"version":4`), []byte(`"version":3`), 1)); err == nil {
		t.Errorf("version 3 with records in flight is read as %+v", m)
	}
}

// TestFilesInFlightAreKeptAndCollected: what a checkpoint has of records in flight lives as long as its manifest.
func TestFilesInFlightAreKeptAndCollected(t *testing.T) {
	ctx, catalog := context.Background(), newCatalog(t, newDir(t, t.TempDir()))
	blobs := map[record.CheckpointID]record.Blob{}
	for id := record.CheckpointID(8); id <= 9; id++ {
		m := sample(id)
		blob, err := catalog.Put(ctx, m.Run+"/in-flight-"+string(rune('0'+id))+"-1", []byte{byte(id)})
		if err != nil {
			t.Fatal(err)
		}
		m.States, m.InFlight = nil, inFlight(id).InFlight
		m.InFlight[0].Blob, blobs[id] = blob, blob
		if _, err := catalog.Write(ctx, m); err != nil {
			t.Fatal(err)
		}
		if content, err := catalog.Content(ctx, blob); err != nil || !bytes.Equal(content, []byte{byte(id)}) {
			t.Errorf("the file has %v, %v", content, err)
		}
	}
	if _, err := catalog.Collect(ctx, checkpoint.Retention{Keep: 1, Committed: 9, Run: "000003.abc"},
		time.Now()); err != nil {
		t.Fatal(err)
	}
	var corrupt *checkpoint.CorruptError
	if _, err := catalog.Content(ctx, blobs[8]); !errors.As(err, &corrupt) {
		t.Errorf("the file of a removed checkpoint is read with %v", err)
	}
	if _, err := catalog.Content(ctx, blobs[9]); err != nil {
		t.Error(err)
	}
	other := blobs[9]
	other.Digest = strings.Repeat("0", 64)
	if _, err := catalog.Content(ctx, other); !errors.As(err, &corrupt) {
		t.Errorf("another content than was written is read with %v", err)
	}
}

func TestManifestFaultsAreAllReported(t *testing.T) {
	m := sample(9)
	m.Job, m.Checkpoint, m.Parent, m.Groups, m.Run = "a/b", 0, 4, 2, "x"
	m.Positions = append(m.Positions, m.Positions[0], record.Position{Offset: -1})
	m.States = append(m.States, m.States[0], record.StateHandle{Subtask: 2, Operator: "count", Backend: "fs", Format: 1,
		Blobs: []record.Blob{
			{Name: "job/shared/000003.abc/1/dump", Size: 6, Digest: strings.Repeat("0", 64)}, {Name: "../x"}}})
	err := m.Validate()
	for _, want := range []string{"job", "checkpoint 0", "parent 4", "run \"x\"", "key group 3 of 2",
		"in/2: given twice", "without a source",
		"in subtask 1: given twice", "2 files with 0 names", "two contents", `"../x"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("no fault mentions %s in:\n%v", want, err)
		}
	}
}

// TestDamagedManifest cuts the manifest anywhere and flips each of its bits: no reader may accept
// it.
func TestDamagedManifest(t *testing.T) {
	root := t.TempDir()
	catalog := newCatalog(t, newDir(t, root))
	blob, err := catalog.Write(context.Background(), sample(9))
	if err != nil {
		t.Fatal(err)
	}
	at := filepath.Join(root, blob.Name)
	content, err := os.ReadFile(at)
	if err != nil {
		t.Fatal(err)
	}
	damaged := func(b []byte, digest string) {
		t.Helper()
		if err := os.WriteFile(at, b, 0o644); err != nil {
			t.Fatal(err)
		}
		m, err := catalog.Read(context.Background(), blob.Name, digest)
		var corrupt *checkpoint.CorruptError
		if errors.As(err, &corrupt) && corrupt.File == blob.Name || errors.Is(err, checkpoint.ErrVersion) {
			return
		}
		// Without the digest from outside, the envelope may still mean the same, but nothing else.
		if want := sample(9); digest != "" || err != nil || !reflect.DeepEqual(m, want) {
			t.Fatalf("damaged manifest\n%s\nread as %+v, %v", b, m, err)
		}
	}
	for n := 0; n < len(content)-1; n += 7 {
		damaged(content[:n], "")
		damaged(content[:n], blob.Digest)
	}
	for n := range content {
		flipped := bytes.Clone(content)
		flipped[n] ^= 1 << (n % 8)
		damaged(flipped, "")
		damaged(flipped, blob.Digest)
	}
	if err := os.Remove(at); err != nil {
		t.Fatal(err)
	}
	var corrupt *checkpoint.CorruptError
	if _, err := catalog.Read(context.Background(), blob.Name, ""); !errors.As(err, &corrupt) {
		t.Fatalf("missing manifest: %v, want CorruptError", err)
	}
}

func TestUnknownVersion(t *testing.T) {
	content, err := sample(9).Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, other := range []string{ // the first has SHA-256 digests
		`{"version":1,"sha256":"","manifest":{}}`, strings.Replace(string(content), `"version":3`, `"version":99`, 1),
	} {
		if _, err := checkpoint.Decode([]byte(other)); !errors.Is(err, checkpoint.ErrVersion) {
			t.Errorf("%.12s…: %v, want ErrVersion", other, err)
		}
	}
}

func FuzzManifest(f *testing.F) {
	content, err := sample(9).Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(content)
	f.Add([]byte(`{"version":3,"blake3":"","manifest":{}}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		m, err := checkpoint.Decode(content)
		if err != nil {
			return
		}
		again, err := m.Encode()
		if err != nil {
			t.Fatalf("what was read cannot be written: %v", err)
		}
		if twice, err := checkpoint.Decode(again); err != nil || !reflect.DeepEqual(m, twice) {
			t.Fatalf("%+v was read back as %+v, %v", m, twice, err)
		}
	})
}

func TestRun(t *testing.T) {
	a, b := checkpoint.NewRun(7, "abcdefghijkl"), checkpoint.NewRun(7, "abcdefghijkl")
	if attempt, ok := checkpoint.RunAttempt(a); !ok || attempt != 7 || a == b {
		t.Fatalf("runs %s and %s, attempt %d, %v", a, b, attempt, ok)
	}
	for _, bad := range []string{
		"", "7.abc", "000000.abc", "000007", "000007.", "000007.a/b", "x000007.abc", "999999999999999999999.a",
	} {
		if _, ok := checkpoint.RunAttempt(bad); ok {
			t.Errorf("%q is taken for a run", bad)
		}
	}
}
