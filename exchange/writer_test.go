package exchange

import (
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
)

func TestInternalHeadersAreSentOnlyToAPeerThatHidesThem(t *testing.T) {
	headers := []record.Header{
		{Key: []byte("own"), Value: []byte("1")}, {Key: []byte("k"), Value: []byte(record.InternalPrefix + "secret")},
	}
	for _, want := range [][]record.Header{headers, headers[:1]} {
		frames := sentOver(t, record.Record{Headers: headers}, func(l *Link) {
			if len(want) == len(headers) {
				l.SendInternalHeaders()
			}
		})
		var got []record.Header
		err := ReadRecords(frames, func(_ uint32, b *record.Batch) error {
			got = b.Records[0].Headers
			return nil
		})
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("received %q, %v, want %q", got, err, want)
		}
	}
}

func TestTheMarkOfADatedRecordReachesOnlyAPeerThatKnowsIt(t *testing.T) {
	dated := record.Record{Dated: true}
	isRead := func(frames []byte) (got bool) {
		err := ReadRecords(frames, func(_ uint32, b *record.Batch) error {
			got = b.Records[0].Dated
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return got
	}

	for _, knows := range []bool{true, false} {
		frames := sentOver(t, dated, func(l *Link) {
			if knows {
				l.SendDated()
			}
		})
		if got := isRead(frames); got != knows {
			t.Errorf("a peer that knows the mark (%v) receives %v", knows, got)
		}
	}
	file, err := AppendRecords(nil, 0, []record.Record{dated})
	if err != nil || isRead(file) {
		t.Errorf("an in-flight file has the mark, or the error %v", err)
	}
}

// sentOver returns the frames in which a link sends r.
func sentOver(t *testing.T, r record.Record, configure func(*Link)) []byte {
	t.Helper()
	mesh := NewMesh(MeshOptions{
		Edges: 1, Subtasks: 2, Peers: 1, Peer: func(subtask int) int { return subtask - 1 },
		Forward: func(int) bool { return false }, Wake: func(int) {},
	})
	w := linkWriter{link: mesh.Link(0, nil)}
	configure(w.link)
	mesh.halves[1].credit.Store(1)
	mesh.Channel(0, 0, 1).Send(Message{Batch: batchOf(r)})
	if err := w.send(mesh.halves[1]); err != nil {
		t.Fatal(err)
	}
	return w.buf
}
