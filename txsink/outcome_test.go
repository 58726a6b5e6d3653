package txsink

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// Each word is one offset: data, commit, abort or an emptied marker, with its epoch. "x" is a commit
// of another producer, and "-" is deleted. The transaction has epoch 5.
func TestWhatAPartitionShowsAboutATransaction(t *testing.T) {
	for log, want := range map[string]evidence{
		"":            neverUsed,
		"x5":          neverUsed,
		"d5":          noMarker,
		"- c4 x5":     noMarker,
		"c4 d5 c5 a6": commitMarker,
		"- c5":        commitMarker,
		"d5 c6":       commitMarker,
		"a5 d5 c5":    commitMarker,
		"- a5":        abortMarker,
		"d5 a6 d7 c7": abortMarker,
		"c4 a7":       abortMarker,
		"- -":         unreadable,
		"- a6":        unreadable,
		"d5 - x5":     unreadable,
		"d5 - c6":     unreadable,
		"c4 d7 c7":    unreadable,
		"c7 a8":       unreadable,
		"c4 e5":       unreadable,
	} {
		search := markerSearch{id: record.Identity{ProducerID: 1, Epoch: 5}}
		words := strings.Fields(log)
		for offset, word := range words {
			if word == "-" {
				continue
			}
			b := wire.Batch{
				FirstOffset: int64(offset), LastOffset: int64(offset), Count: 1,
				ProducerID: 1, ProducerEpoch: int16(word[1] - '0'), Control: word[0] != 'd',
			}
			switch word[0] {
			case 'x':
				b.ProducerID = 2
			case 'e':
				b.Count = 0
			}
			search.add(&b, word[0] == 'a')
		}
		if got := search.result(int64(len(words))); got != want {
			t.Errorf("%q shows %d, want %d", log, got, want)
		}
	}
}

func TestALaterCheckpointOfItsAttemptProvesADoubtfulWitness(t *testing.T) {
	doubtful := Witness{Attempt: 2, Checkpoint: 7, Identity: record.Identity{ProducerID: 1, Epoch: 5}}
	for attempt, want := range map[record.Attempt]bool{2: true, 3: false} {
		v := ledgerView{committed: map[record.Identity]bool{}, doubtful: []Witness{doubtful}}
		v.commit(Witness{Attempt: attempt, Checkpoint: 8, Identity: record.Identity{ProducerID: 2}})
		if v.committed[doubtful.Identity] != want || len(v.doubtful) > 0 {
			t.Errorf("after a witness of attempt %d: %+v", attempt, v)
		}
	}
}

// Each interrupted rewrite leaves another aborted copy of its witness at the end of the ledger.
func TestOnlyNewerWitnessesAreRestoredAndTheNewestFirst(t *testing.T) {
	v := ledgerView{last: &Witness{Checkpoint: 4}}
	for _, n := range []record.CheckpointID{5, 6, 5, 4, 3} {
		v.doubtful = append(v.doubtful, Witness{Checkpoint: n})
	}

	var got []record.CheckpointID
	for _, w := range v.restorable() {
		got = append(got, w.Checkpoint)
	}
	if !slices.Equal(got, []record.CheckpointID{6, 5, 5}) {
		t.Errorf("restores checkpoints %v", got)
	}
}
