package protobuf

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// A payload can hold more than its JSON form, so decoding it and encoding it again can change it.
// Such a message is called lossy. This file keeps the original bytes of all that a job has not edited.

// Fingerprint implements schema.Lossy. It hashes the fields of m and of all nested messages. ok is
// always true, because any Protobuf payload may have unknown fields, which JSON loses.
func (m *message) Fingerprint() (sum uint64, ok bool) {
	h := fnv.New64a()
	seen := map[protoreflect.FullName]bool{m.descriptor.FullName(): true}
	for queue := []protoreflect.MessageDescriptor{m.descriptor}; len(queue) > 0; queue = queue[1:] {
		fmt.Fprintf(h, "%s{", queue[0].FullName())
		for f := range each(queue[0].Fields()) {
			fmt.Fprintf(h, "%s %d %s %d %v %v;",
				f.Name(), f.Number(), typeName(f), f.Cardinality(), f.HasPresence(), digitsOf(f))
			if inner := f.Message(); inner != nil && !seen[inner.FullName()] {
				seen[inner.FullName()], queue = true, append(queue, inner)
			}
		}
	}
	return h.Sum64(), true
}

// Merge implements schema.Lossy. It descends into messages. An edited list or map is replaced as a
// whole.
func (m *message) Merge(dst, original, before, after []byte) []byte {
	return merge(dst, m.descriptor, original, before, after)
}

// merge appends the edited payload of m. original is the payload that the value came from. before
// and after are the encodings of its JSON before and after the edit. A field that is equal in those
// two keeps its bytes from original. That includes unknown fields, which both lack. An edited field
// gets its bytes from after.
func merge(dst []byte, m protoreflect.MessageDescriptor, original, before, after []byte) []byte {
	if bytes.Equal(before, after) {
		return append(dst, original...)
	}
	if shapeOf(m) != recordShape {
		return append(dst, after...)
	}
	// had, was and is hold the fields of original, before and after.
	had, was, is := byNumber(original), byNumber(before), byNumber(after)
	numbers := slices.AppendSeq(slices.Collect(maps.Keys(had)), maps.Keys(is))
	slices.Sort(numbers)
	for _, n := range slices.Compact(numbers) {
		switch f := m.Fields().ByNumber(n); {
		// A member of a oneof that the result lacks is dropped, even if it was not edited. original may
		// have it only because a later member overrode it, and a copy could override the result's.
		case is[n] == nil && oneofOf(f) != nil:
		case bytes.Equal(was[n], is[n]):
			dst = append(dst, had[n]...)
		case f.Kind() == protoreflect.MessageKind && f.Cardinality() != protoreflect.Repeated &&
			was[n] != nil && is[n] != nil:
			// A single nested message was edited, and neither added nor removed. Merging it keeps
			// its own unedited and unknown fields.
			dst = openDelimited(dst, n)
			start := len(dst)
			dst = closeDelimited(merge(dst, f.Message(), contents(had[n], n), contents(was[n], n), contents(is[n], n)), start)
		default:
			dst = append(dst, is[n]...)
		}
	}
	return dst
}

// byNumber returns the occurrences of each field of a valid payload, with their tags.
func byNumber(payload []byte) map[protowire.Number][]byte {
	fields := map[protowire.Number][]byte{}
	for {
		number, _, size := protowire.ConsumeField(payload)
		if size < 0 {
			return fields
		}
		fields[number], payload = append(fields[number], payload[:size]...), payload[size:]
	}
}

// contents returns the message that the occurrences of a field make together.
func contents(occurrences []byte, number protowire.Number) []byte {
	return slices.Concat(slices.Collect(delimited(occurrences, number))...)
}
