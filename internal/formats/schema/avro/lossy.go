package avro

import (
	"bytes"
	"fmt"
	"hash"
	"hash/fnv"
	"slices"
)

// Records pass through a job as JSON, which cannot hold all that an Avro payload can. If a sink
// writes with the source's schema, the original payload therefore travels along. This file tells
// which schemas need that, and copies from the original each part that the job has not changed.

// Fingerprint implements schema.Lossy. sum is a hash of the schema, by which a sink can tell that it
// has the schema of the source. ok is true only if JSON can lose something of a payload: which
// branch of a union was written, the UTC offset of a Debezium ZonedTimestamp, or which number stood
// for an infinity.
func (m *message) Fingerprint() (sum uint64, ok bool) {
	f := fingerprint{hash: fnv.New64a(), seen: map[*node]int{}}
	f.add(m.root)
	f.add(m.selected)
	return f.hash.Sum64(), f.lossy
}

type fingerprint struct {
	hash hash.Hash64
	// seen numbers the nodes in the order of their first visit.
	seen  map[*node]int
	lossy bool
}

// add hashes n and the types within it. A node that was visited before is hashed by its number,
// which ends recursion. A union is lossy unless it has at most one branch besides null.
func (f *fingerprint) add(n *node) {
	if number, ok := f.seen[n]; ok {
		fmt.Fprintf(f.hash, "#%d;", number)
		return
	}
	f.seen[n] = len(f.seen)
	f.lossy = f.lossy || n.zoned || n.connect || n.isChoice()
	fmt.Fprintf(f.hash, "%d %v %q %d %q(", n.kind, n.annotation, n.name, n.width, n.symbols)
	for _, field := range n.fields {
		fmt.Fprintf(f.hash, "%q", field.name)
		f.add(field.typ)
	}
	for _, b := range n.branches {
		f.add(b)
	}
	if n.element != nil {
		f.add(n.element)
	}
	fmt.Fprint(f.hash, ")")
}

// versions holds three Avro encodings of one value. The first is the original from the source's
// payload. The other two are encoded from its JSON, before and after the job changed it. In this
// file, an edit is such a change of a value by the job.
type versions [3][]byte

// Merge implements schema.Lossy. It descends into records. An edited array or map is replaced as a
// whole.
func (m *message) Merge(dst, original, before, after []byte) []byte {
	return mergeEdit(dst, m.root, versions{original, before, after})
}

// mergeEdit appends the merged encoding of one value of type n. A value that the edit has not
// changed gets its original bytes. A changed record is merged field by field. A union is merged
// within its branch if all three versions have the same branch. Anything else gets the edited
// bytes.
func mergeEdit(dst []byte, n *node, v versions) []byte {
	original, before, after := v[0], v[1], v[2]
	switch {
	case bytes.Equal(before, after):
		return append(dst, original...)
	case n.isObject():
		for _, f := range n.fields {
			dst = mergeEdit(dst, f.typ, v.cut(f.typ))
		}
		return dst
	case n.kind == kindUnion:
		var branches [len(v)]int
		for i := range v {
			c := cursor{data: v[i]}
			branches[i], _ = c.index(len(n.branches)) // all three are valid
			v[i] = v[i][c.at:]
		}
		if b := branches[0]; len(slices.Compact(branches[:])) == 1 {
			return mergeEdit(appendInt(dst, b), n.branches[b], v)
		}
	}
	return append(dst, after...)
}

// cut removes a value of type n from the start of each version, and returns those values.
func (v *versions) cut(n *node) (first versions) {
	for i, data := range v {
		d := decoder{cursor: cursor{data: data}}
		d.skip(n, 0)
		first[i], v[i] = data[:d.at], data[d.at:]
	}
	return first
}
