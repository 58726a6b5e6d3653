package main

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kgo"
)

// input makes the records of a workload, one after the other.
type input struct {
	keys *draw
	// number is that of the next record, counting from 0.
	number int64
	// noise is random text. Large values are slices of it, so that a state store cannot compress
	// them.
	noise []byte
	// cuts is the random generator for noise, and for the places at which values are cut from it.
	cuts draw
}

func newInput(w workload) *input {
	in := &input{keys: newDraw(w)}
	// Only the workloads that keep the last value of each key have large values.
	if w.work == keeping {
		const enough = 1 << 20 // more than any store compresses as one block, so values rarely overlap there
		for range enough {
			in.noise = append(in.noise, ' '+byte(in.cuts.random()%95)) // printable, so that all systems accept it
		}
	}
	return in
}

func (in *input) next() *kgo.Record {
	key, number := in.keys.next(), in.number
	in.number++
	if in.noise == nil {
		return newRecord(key, number)
	}
	at := in.cuts.random() % uint64(len(in.noise)-largeBytes)
	value := in.noise[at : at+largeBytes]
	return &kgo.Record{Key: binary.BigEndian.AppendUint64(nil, key), Value: value}
}

// newRecord returns a record with an 8-byte key and a value of valueBytes. The value has number in
// its first 8 bytes, by which the oracle recognizes the record, and then letters.
func newRecord(key uint64, number int64) *kgo.Record {
	b := make([]byte, 8+valueBytes)
	binary.BigEndian.PutUint64(b, key)
	binary.BigEndian.PutUint64(b[8:], uint64(number))
	for i := 16; i < len(b); i++ {
		b[i] = byte('a' + i%26)
	}
	return &kgo.Record{Key: b[:8:8], Value: b[8:]}
}
