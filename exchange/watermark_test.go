package exchange

import (
	"bytes"
	"os"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/weirstream/weir/record"
)

func stampedRecords() []record.Record {
	const at = 1_700_000_000_000
	return []record.Record{
		{
			Key: []byte("k"), Value: []byte("v"), Timestamp: at, Offset: 9, Partition: 2, Source: 1, Group: 77,
			Stamp: &record.Stamp{Due: at + 5000},
		},
		{Timestamp: at + 1, Source: -1, Group: 3, Side: 1, Stamp: &record.Stamp{Due: record.Beginning, Origin: "k\x00\x01"}},
		{Timestamp: at + 2, Offset: 10, Partition: 2, Source: 1, Group: record.NoGroup, Side: 1},
		{Timestamp: at + 3, Offset: 11, Partition: 2, Source: 1, Headers: []record.Header{{Key: []byte("h")}}},
	}
}

// TestStampedFileFormat holds format 2 of in-flight files, which never changes.
func TestStampedFileFormat(t *testing.T) {
	want := stampedRecords()
	checkFile(t, "testdata/in-flight-v2.bin", want)
	for i, format := range []int{2, 2, 2, 1} {
		if got := FormatOf(want[i : i+1]); got != format {
			t.Errorf("record %d needs format %d, want %d", i, got, format)
		}
	}
}

func TestWatermarksCoalesceButNotAcrossABarrier(t *testing.T) {
	c := NewChannel(1, func() {}, func() {})
	for at := range int64(100) {
		if at == 50 {
			c.Send(Message{Barrier: record.Barrier{Checkpoint: 1}})
		}
		c.SendWatermark(record.Watermark{Time: at})
	}
	if c.Full() {
		t.Error("watermarks fill the channel")
	}
	var got []int64
	for m, ok := c.Receive(); ok; m, ok = c.Receive() {
		got = append(got, m.Watermark.Time)
	}
	if want := []int64{49, 0, 99}; !reflect.DeepEqual(got, want) {
		t.Errorf("received %v, want %v with the barrier as 0", got, want)
	}
}

func TestAWatermarkNeedsNoCredit(t *testing.T) {
	left, right := linked(t, 1)
	out, in := left.mesh.Channel(0, 0, 1), right.mesh.Channel(0, 0, 1)
	left.send(0, 0, 1, Message{Batch: records(1, 1)}, Message{Barrier: record.Barrier{Checkpoint: 3}})
	want := record.Watermark{Time: -7, Loading: true, Greatest: record.NoTime}
	want.Front = record.Front{Read: 1, Settled: 2, Released: 3, Greatest: 4, Current: 5, Written: -6, Reached: 9}
	want.Rounds = record.Rounds{Passed: 7, Joined: 8, Loading: true}
	out.SendWatermark(want)
	right.await(func() bool { return in.length.Load() == 3 }) // the batch has used up the credit
	var last Message
	for range 3 {
		last, _ = in.Receive()
	}
	if !last.HasWatermark || last.Watermark != want {
		t.Errorf("the last message is %+v", last)
	}
}

func TestALinkCarriesTheLeadsOfAWatermark(t *testing.T) {
	leads := record.Leads{
		{Watermark: -1, Slowest: record.EndOfTime, Furthest: record.NoTime}, {Watermark: 4, Slowest: 5, Furthest: 6},
	}
	for _, want := range []*record.Leads{&leads, nil} {
		mesh := NewMesh(MeshOptions{
			Edges: 1, Subtasks: 2, Peers: 1, Peer: func(subtask int) int { return subtask - 1 },
			Forward: func(int) bool { return false }, Wake: func(int) {},
		})
		w := linkWriter{link: mesh.Link(0, nil)}
		mesh.Channel(0, 0, 1).SendWatermark(record.Watermark{Time: 3, Leads: want})
		if err := w.send(mesh.halves[1]); err != nil {
			t.Fatal(err)
		}
		got, err := decodeWatermark(w.buf[frameHeader:])
		if err != nil || !reflect.DeepEqual(got, record.Watermark{Time: 3, Leads: want}) {
			t.Errorf("received %+v, %v, want the leads %v", got, err, want)
		}
		if _, err := decodeWatermark(w.buf[frameHeader : len(w.buf)-1]); err == nil {
			t.Error("a watermark that is cut short was accepted")
		}
	}
}

// TestAWatermarkNeverPassesARecord sends batches of several frames with little credit, and lets
// barriers overtake. Offsets count the records, and a watermark is the number of records before it.
func TestAWatermarkNeverPassesARecord(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		t.Run("", func(t *testing.T) {
			left, right := linked(t, rapid.SampledFrom([]int{1, 50_000, 1 << 20}).Draw(rt, "limit"))
			out, in := left.mesh.Channel(0, 0, 1), right.mesh.Channel(0, 0, 1)
			var sent int64
			var barriers record.CheckpointID
			for _, size := range rapid.SliceOfN(rapid.IntRange(-200, 400), 1, 10).Draw(rt, "sizes") {
				if size <= 0 {
					barriers++
					out.Send(Message{Barrier: record.Barrier{Checkpoint: barriers}})
					out.Overtake(barriers)
				} else {
					b := records(size, 200)
					for i := range b.Records {
						b.Records[i].Offset, sent = sent, sent+1
					}
					out.Send(Message{Batch: b})
				}
				out.SendWatermark(record.Watermark{Time: sent})
			}
			out.SendWatermark(record.LastWatermark())
			receiveUpToTheLastWatermark(t, right, in, sent)
		})
	})
}

func receiveUpToTheLastWatermark(t *testing.T, s *side, in *Channel, sent int64) {
	t.Helper()
	var received, watermark int64
	for watermark != record.EndOfTime {
		s.await(func() bool { return !in.Empty() })
		m, _ := in.Receive()
		if m.Batch == nil {
			continue
		}
		for _, r := range m.Batch.Records {
			if r.Offset != received {
				t.Fatalf("offset %d arrives after %d records", r.Offset, received)
			}
			received++
		}
		if !m.HasWatermark {
			continue
		}
		if m.Watermark.Time < watermark || min(m.Watermark.Time, sent) > received {
			t.Fatalf("watermark %d arrives after watermark %d and %d of %d records", m.Watermark.Time, watermark, received, sent)
		}
		watermark = m.Watermark.Time
	}
}

func FuzzWatermark(f *testing.F) {
	f.Add(appendWatermark(nil, record.NoWatermark()))
	f.Add(appendWatermark(nil, record.LastWatermark()))
	f.Fuzz(func(t *testing.T, body []byte) {
		w, err := decodeWatermark(body)
		if err != nil {
			return
		}
		written := appendWatermark(nil, w)
		if again, err := decodeWatermark(written); err != nil || again != w || len(written) > maxWatermark {
			t.Errorf("%+v became %+v in %d bytes (%v)", w, again, len(written), err)
		}
	})
}

// TestWrittenFileFormat holds format 4 of in-flight files, which never changes.
func TestWrittenFileFormat(t *testing.T) {
	want := stampedRecords()
	want[0].Written = record.WrittenAt(1_700_000_000_000, true)
	want[1].Written = record.WrittenAt(-1, true)
	want[3].Written = record.WrittenAt(0, false)
	checkFile(t, "testdata/in-flight-v4.bin", want)
	if got := FormatOf(want); got != 4 {
		t.Errorf("the records need format %d, want 4", got)
	}
}

func checkFile(t *testing.T, name string, want []record.Record) {
	file, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if written, err := AppendRecords(nil, 5, want); err != nil || !bytes.Equal(written, file) {
		t.Errorf("written as %x (%v), want %x", written, err, file)
	}
	var got []record.Record
	err = ReadRecords(file, func(_ uint32, b *record.Batch) error {
		got = append(got, b.Records...)
		return nil
	})
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read as %+v, %v", got, err)
	}
}
