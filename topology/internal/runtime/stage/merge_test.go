package stage

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// storedOwners has one open move, an owner with the row 7 and an owner without a row.
const storedOwners = "\x02\x04\x04\x01a7\x03\x00\x01b"

var mergeState = State{Kind: Merge, Values: keyed.Values{Format: "json"}}

func TestStoredOwnersCanBeRead(t *testing.T) {
	got, err := mergeState.renderOwners(verb.Entry{Value: []byte(storedOwners)}, nil)
	if want := `{"open_moves":1,"rows":[7,null]}`; err != nil || string(got.JSON) != want {
		t.Errorf("got %s, %v; want %s", got.JSON, err, want)
	}
}

// mergedKey follows one key through the stages Merge and Rows.
type mergedKey struct {
	stored []byte
	row    string
	final  []string
}

func (k *mergedKey) apply(t *testing.T, u Update, final bool) {
	var o owners
	if err := o.read(k.stored); err != nil {
		t.Fatal(err)
	}
	o.apply(u)
	for _, result := range o.takeFinal() {
		if !result.emitted {
			k.row = string(result.Row)
		}
		k.final, k.row = append(k.final, k.row), ""
	}
	if result, settled := o.takeCurrent(final); settled && !result.emitted {
		k.row = string(result.Row)
	}
	k.stored = o.append(nil)
}

// waitingOwners has the owner a without its result, and the final result 8.
const waitingOwners = "\x00\x03\x10\x01a\x03\x0d\x008"

func TestStoredFormOfOwners(t *testing.T) {
	var k mergedKey
	k.apply(t, Update{Owner: []byte("a"), Row: []byte("7")}, false)
	k.apply(t, Update{Owner: []byte("b"), Row: []byte("8")}, true)
	k.apply(t, Update{Owner: []byte("b"), Final: true, Ends: true}, true)
	if string(k.stored) != waitingOwners {
		t.Errorf("got %q, want %q", k.stored, waitingOwners)
	}
}

// randomChanges returns the updates of each owner for the changes of a row that begins as "first"
// at owner 0. want has the results that they must leave.
func randomChanges(random *rand.Rand, final bool) (sent [3][]Update, want mergedKey) {
	owner := 0
	want.row = "first"
	send := func(u Update) {
		u.Owner = []byte{byte(owner)}
		sent[owner] = append(sent[owner], u)
	}
	for i := range 1 + random.IntN(4) {
		next, move := random.IntN(len(sent)), Move(0)
		switch kind := random.IntN(3); {
		case kind == 0 && final:
			send(Update{Final: true})
			send(Update{Final: true, Ends: true})
			want.final = append(want.final, want.row)
		case kind == 1:
			send(Update{Ends: true})
		case next != owner:
			move = MoveBetween([]byte{byte(owner)}, []byte{byte(next)})
			if i == 0 && random.IntN(2) == 0 { // a checkpoint of plan version 2 has it
				move = AnyMove
			}
			send(Update{Ends: true, Move: move})
		}
		owner, want.row = next, fmt.Sprint("row ", i)
		send(Update{Row: []byte(want.row), Move: move})
	}
	return sent, want
}

// The first result may be stored, as in plan version 1. Rows may become final only after it.
func TestRacingOwnersLoseNoResult(t *testing.T) {
	for seed := range uint64(20_000) {
		random, final := rand.New(rand.NewPCG(seed, 0)), seed%2 == 0
		sent, want := randomChanges(random, final)

		var got mergedKey
		got.apply(t, Update{Owner: []byte{0}, Row: []byte("first")}, seed%3 == 0)
		for len(sent[0])+len(sent[1])+len(sent[2]) > 0 {
			if owner := random.IntN(len(sent)); len(sent[owner]) > 0 {
				got.apply(t, sent[owner][0], final)
				sent[owner] = sent[owner][1:]
			}
		}

		slices.Sort(got.final)
		if got.row != want.row || !slices.Equal(got.final, want.final) {
			t.Fatalf("seed %d: got %q, want %q", seed, got, want)
		}
		if !final && len(got.stored) != len("\x00\x03\x10\x01a") {
			t.Fatalf("seed %d: %q has more than the owner", seed, got.stored)
		}
	}
}

func TestARowNeverGoesBack(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var sent [5][]Update
		from := []byte{0}
		sent[0] = []Update{{Owner: from, Row: []byte("a")}}
		for _, version := range []byte("bcdefgh") {
			to := []byte{byte(random.IntN(len(sent)))}
			var move Move
			if to[0] != from[0] {
				move = MoveBetween(from, to)
				sent[from[0]] = append(sent[from[0]], Update{Owner: from, Ends: true, Move: move})
			}
			sent[to[0]] = append(sent[to[0]], Update{Owner: to, Row: []byte{version}, Move: move})
			from = to
		}

		var key mergedKey
		var rows []string
		for len(slices.Concat(sent[:]...)) > 0 {
			if owner := random.IntN(len(sent)); len(sent[owner]) > 0 {
				key.apply(t, sent[owner][0], false)
				sent[owner] = sent[owner][1:]
				rows = append(rows, key.row)
			}
		}
		if !slices.IsSorted(rows) || key.row != "h" {
			t.Fatalf("seed %d: the row had the versions %q", seed, rows)
		}
	}
}

func TestStoredFormsOfAMove(t *testing.T) {
	for stored, move := range map[string]Move{"\x06\x01a7": AnyMove, "\x26\x01aABCDEF\x00\x017": 0x4142434445460001} {
		u, err := readUpdate([]byte(stored))
		if err != nil || u.Move != move || string(u.Row) != "7" || string(u.Append(nil)) != stored {
			t.Errorf("%q is read as %+v, %v", stored, u, err)
		}
	}
}

func FuzzRenderOwners(f *testing.F) {
	f.Add([]byte(waitingOwners))
	f.Add([]byte(storedOwners))
	f.Add([]byte("\x00\x04\x26\x01aA"))
	f.Fuzz(func(t *testing.T, stored []byte) {
		if got, err := mergeState.renderOwners(verb.Entry{Value: stored}, nil); err == nil && !json.Valid(got.JSON) {
			t.Errorf("the entry is shown as %s", got.JSON)
		}
	})
}
