package btree

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
)

// insertAt stores a value under a new key, as a join does: the prefix and a number that counts
// down.
func insertAt(tree *Tree, prefix, value []byte) (key []byte, err error) {
	var gap Gap
	first, err := tree.FindGap(&gap, prefix)
	if err != nil {
		return nil, err
	}

	number := ^uint32(0)
	if first != nil {
		number = binary.BigEndian.Uint32(first[len(prefix):]) - 1
	}
	key = binary.BigEndian.AppendUint32(prefix, number)
	return key, tree.Fill(&gap, Entry{key, value})
}

func timePrefix(time int, hash uint32) []byte {
	return binary.BigEndian.AppendUint32(record.AppendTime(nil, int64(time)), hash)
}

func TestFilledGapsAgreeWithASortedMap(t *testing.T) {
	for seed := range testrun.Seeds(t, 16) {
		random, table, model := rand.New(rand.NewPCG(seed, 5)), memstate.NewTable(), map[string]string{}
		tree := New(table)
		if seed%2 == 0 {
			tree = New(&splicing{Table: table})
		}
		sizes := [][2]int{{0, 200}, {0, 1500}, {500, 10}, {0, 20_000}}[seed/2%4] // long keys make the tree deep
		hashes := []uint32{2, 1 << 30}[seed/8%2]

		for step := range 600 {
			time := step / 4
			if random.IntN(8) == 0 {
				time = random.IntN(time + 1)
			}
			prefix := append(timePrefix(time, random.Uint32N(hashes)), make([]byte, sizes[0])...)
			value := strings.Repeat(string(rune('a'+step%26)), random.IntN(sizes[1]))

			key, err := insertAt(tree, prefix, []byte(value))
			if _, used := model[string(key)]; err != nil || used {
				t.Fatalf("seed %d, step %d: the key is in use: %v, error %v", seed, step, used, err)
			}
			model[string(key)] = value

			if random.IntN(40) == 0 {
				from, to := timePrefix(time-random.IntN(4), 0), append(key, 0)
				if err := tree.DeleteRange(from, to); err != nil {
					t.Fatal(err)
				}
				maps.DeleteFunc(model, func(k, _ string) bool { return string(from) <= k && k < string(to) })
			}
		}

		compare(t, tree, model, "")
		for key := range model {
			_, found, err := tree.Get([]byte(key))
			err = errors.Join(err, tree.Delete([]byte(key)))
			if err != nil || !found {
				t.Fatalf("seed %d: key %.16x is found: %v, error %v", seed, key, found, err)
			}
		}
		if len(table.Entries) > 0 {
			t.Fatalf("seed %d: an empty tree leaves %d nodes", seed, len(table.Entries))
		}
	}
}

func TestAscendingTimesFillTheirLeaves(t *testing.T) {
	random, table := rand.New(rand.NewPCG(1, 6)), memstate.NewTable()
	tree := New(&splicing{Table: table})
	for n := range 3000 {
		if _, err := insertAt(tree, timePrefix(n/3, random.Uint32()), make([]byte, 82)); err != nil {
			t.Fatal(err)
		}
	}
	if full := 3000 * 100 / pageBytes; len(table.Entries) > full*9/8 {
		t.Errorf("%d nodes hold the entries of %d full ones", len(table.Entries), full)
	}
}

func TestSeekAgreesWithABinarySearch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 7))
	for range 200 {
		entries := make([]Entry, 1+random.IntN(20))
		for i := range entries {
			entries[i].Key = timePrefix(random.IntN(10), random.Uint32())[:min(12, 6+random.IntN(60))]
			entries[i].Value = make([]byte, []int{0, 1, 127, 128, 300, 1<<14 - 1, 1 << 14}[random.IntN(7)])
		}
		slices.SortFunc(entries, func(a, b Entry) int { return bytes.Compare(a.Key, b.Key) })
		key := timePrefix(random.IntN(11), random.Uint32())

		var p page
		_, err := p.open(AppendLeaf(nil, entries))
		_, got := p.seek(p.start, key)
		if want := len(AppendLeaf(nil, entries[:lowerBound(entries, key)])); err != nil || got != want || p.corrupt {
			t.Fatalf("key %x is at %d, want %d, error %v", key, got, want, err)
		}

		p.bytes = p.bytes[:len(p.bytes)-1]
		p.seek(p.start, timePrefix(11, 0))
		if !p.corrupt {
			t.Fatal("seek has passed an entry that is cut short")
		}
	}
}
