package exchange

import (
	"reflect"
	"testing"

	"github.com/weirstream/weir/record"
)

func TestALinkCarriesInternalHeadersAndTheMarkOfADatedRecord(t *testing.T) {
	sent := record.Record{Dated: true, Headers: []record.Header{
		{Key: []byte("own"), Value: []byte("1")}, {Key: []byte("k"), Value: []byte(record.InternalPrefix + "secret")},
	}}
	read := func(frames []byte) (got record.Record) {
		err := ReadRecords(frames, func(_ uint32, b *record.Batch) error {
			got = b.Records[0]
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return got
	}

	if got := read(sentOver(t, sent)); !got.Dated || !reflect.DeepEqual(got.Headers, sent.Headers) {
		t.Errorf("received %+v, want %+v", got, sent)
	}
	file, err := AppendRecords(nil, 0, []record.Record{{Dated: true}})
	if err != nil || read(file).Dated {
		t.Errorf("an in-flight file has the mark, or the error %v", err)
	}
}

// sentOver returns the frames in which a link sends r.
func sentOver(t *testing.T, r record.Record) []byte {
	t.Helper()
	mesh := NewMesh(MeshOptions{
		Edges: 1, Subtasks: 2, Peers: 1, Peer: func(subtask int) int { return subtask - 1 },
		Forward: func(int) bool { return false }, Wake: func(int) {},
	})
	w := linkWriter{link: mesh.Link(0, nil)}
	mesh.halves[1].credit.Store(1)
	mesh.Channel(0, 0, 1).Send(Message{Batch: batchOf(r)})
	if err := w.send(mesh.halves[1]); err != nil {
		t.Fatal(err)
	}
	return w.buf
}
