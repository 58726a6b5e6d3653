package main

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// output are the records of a perfect run over a small workload.
func output(w workload) (all []*kgo.Record) {
	in, counts := newInput(w), map[uint64]uint64{}
	for range w.records {
		r := in.next()
		if w.counts() {
			key := binary.BigEndian.Uint64(r.Key)
			counts[key]++
			r.Value = binary.BigEndian.AppendUint64(nil, counts[key])
		}
		all = append(all, r)
	}
	return all
}

func TestOracle(t *testing.T) {
	for name, w := range map[string]workload{
		"copy": {work: copying, records: 1000, keys: 100}, "count": {work: counting, records: 1000, keys: 100},
		"grown": {work: keeping, records: 1000, keys: 100, grown: true},
	} {
		for fault, spoil := range map[string]func([]*kgo.Record) []*kgo.Record{
			"":               func(all []*kgo.Record) []*kgo.Record { return all },
			"lost":           func(all []*kgo.Record) []*kgo.Record { return append(all[:500:500], all[501:]...) },
			"lost at last":   func(all []*kgo.Record) []*kgo.Record { return all[:999] },
			"doubled":        func(all []*kgo.Record) []*kgo.Record { return append(all, all[999]) },
			"invented":       func(all []*kgo.Record) []*kgo.Record { return append(all, newRecord(7, 1000)) },
			"of another key": func(all []*kgo.Record) []*kgo.Record { all[3].Key = make([]byte, 3); return all },
		} {
			if fault == "of another key" && !w.counts() {
				continue // a copy is known by its number
			}
			t.Run(name+" "+fault, func(t *testing.T) {
				o := newOracle(w)
				for _, r := range spoil(output(w)) {
					o.see(r)
				}
				if err := o.verdict(); (err == nil) != (fault == "") {
					t.Errorf("verdict: %v", err)
				}
			})
		}
	}
}

// TestACountThatWasCutShort may lack the last counts of a key, and nothing else.
func TestACountThatWasCutShort(t *testing.T) {
	w := workload{work: counting, records: 1000, keys: 100}
	for fault, spoil := range map[string]func([]*kgo.Record) []*kgo.Record{
		"":              func(all []*kgo.Record) []*kgo.Record { return all[:700] },
		"lost":          func(all []*kgo.Record) []*kgo.Record { return append(all[:100:100], all[101:700]...) },
		"doubled":       func(all []*kgo.Record) []*kgo.Record { return append(all[:700:700], all[699]) },
		"once too much": func(all []*kgo.Record) []*kgo.Record { return append(all, one(all[999], 1)) },
	} {
		o := newOracle(w).(*countOracle)
		o.cut = true
		for _, r := range spoil(output(w)) {
			o.see(r)
		}
		if err := o.verdict(); (err == nil) != (fault == "") {
			t.Errorf("%q: %v", fault, err)
		}
	}
}

// one returns a copy of r with more added to its count.
func one(r *kgo.Record, more uint64) *kgo.Record {
	return &kgo.Record{Key: r.Key, Value: binary.BigEndian.AppendUint64(nil, binary.BigEndian.Uint64(r.Value)+more)}
}

func TestCopiesKeepTheirOrder(t *testing.T) {
	w := workload{work: copying, records: 10, keys: 5}
	all, o := output(w), newOracle(w)
	all[4], all[5] = all[5], all[4]
	for _, r := range all {
		o.see(r)
	}
	if err := o.verdict(); err == nil || !strings.Contains(err.Error(), "0 records lost, 0 doubled, 1 out of order") {
		t.Errorf("verdict: %v", err)
	}
}
