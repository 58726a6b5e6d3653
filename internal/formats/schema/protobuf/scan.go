package protobuf

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// The fields of a Protobuf message may come in any order, and one field may occur several times.
// The decoder therefore makes two passes. This file is the first: it notes where each wanted field
// lies in the payload. The second pass writes the JSON from those notes.

// part is one occurrence of a field. Its value is payload[start:end]. The zero part is an empty
// value, which reads as the zero of every type.
type part struct {
	start, end int32
	// next is 1 + the index in decoder.parts of the field's next occurrence, or 0.
	next int32
	// packed is true if the value is a packed run of numbers of a repeated field.
	packed bool
}

// slot holds the occurrences of a field, or the member of a oneof that is set.
type slot struct {
	part
	// last is 1 + the index in decoder.parts of the last occurrence, or 0 if there is only one. For
	// a oneof it is 1 + the member's index.
	last int32
}

// isSet reports whether the field has occurred. A tag precedes every value, so none starts at 0.
func (s *slot) isSet() bool { return s.start != 0 }

// following returns the occurrence after p.
func (d *decoder) following(p part) (part, bool) {
	if p.next == 0 {
		return part{}, false
	}
	return d.parts[p.next-1], true
}

// scan finds the wanted fields of the message that lies at the given part of the payload. If the
// message occurs several times, its occurrences are merged. scan pushes a slot for each field and
// oneof of p onto d.slots, and returns those slots. The scan of a nested message may reallocate
// d.slots, but the returned slice keeps its contents.
func (d *decoder) scan(p *plan, at part, depth int) ([]slot, error) {
	base := len(d.slots)
	d.slots = slices.Grow(d.slots, p.slots)[:base+p.slots]
	slots := d.slots[base:]
	clear(slots)
	for more := true; more; at, more = d.following(at) {
		if err := d.scanPart(p, slots, d.payload[:at.end], int(at.start), depth); err != nil {
			return nil, err
		}
	}
	return slots, nil
}

// scanPart scans one occurrence of a message, which is data[at:], and notes its wanted fields in
// slots. A tag is the field number shifted left by three bits, with the wire type in those bits.
func (d *decoder) scanPart(p *plan, slots []slot, data []byte, at, depth int) error {
	for at = p.skipShort(data, at); at < len(data); {
		tag, start := varint(data, at)
		if start < 0 {
			return errTruncated
		}
		if !validTag(tag) {
			return errBadTag
		}
		start, end, next, err := extent(data, start, tag, depth)
		if i := p.index(tag >> 3); i >= 0 {
			if err == nil {
				err = d.note(p, slots, i, protowire.Type(tag&7), part{start: int32(start), end: int32(end)})
			}
			if err != nil {
				return within("."+p.fields[i].name, err)
			}
		}
		if err != nil {
			return err
		}
		at = p.skipShort(data, next)
	}
	return nil
}

// skipShort is the fast path for unwanted fields that have a one-byte tag, followed by a one-byte
// varint value or a one-byte length. It returns the index of the first other field.
func (p *plan) skipShort(data []byte, at int) int {
	for at+1 < len(data) {
		tag, first := data[at], data[at+1]
		// Stop at a varint of several bytes, at the invalid field number 0, and at a wanted field.
		if (tag|first) >= 0x80 || tag < 1<<3 || p.shortNumbers>>(tag>>3)&1 != 0 {
			break
		}
		switch wire, end := protowire.Type(tag&7), at+2+int(first); {
		case wire == protowire.BytesType && end <= len(data):
			at = end
		case wire == protowire.VarintType:
			at += 2
		default:
			return at
		}
	}
	return at
}

// note adds an occurrence to the slot of field i. A value whose wire type differs from the schema's
// is an error, although Protobuf libraries would skip it. The payload was written with this very
// schema, so it must be damaged, and skipping a field such as an amount would silently make it
// zero.
func (d *decoder) note(p *plan, slots []slot, i int, wire protowire.Type, at part) error {
	f, s := &p.fields[i], &slots[i]
	if wire != f.wire {
		// A repeated number may arrive packed, whatever the schema declares.
		if at.packed = wire == protowire.BytesType && f.list && isNumeric(f.wire); !at.packed {
			return fmt.Errorf("the payload has wire type %d where the schema has %d", wire, f.wire)
		}
	}
	// The last member of a oneof in the payload wins, and clears the member before it.
	if f.oneof != 0 {
		if member := int(slots[f.oneof].last) - 1; member >= 0 && member != i {
			slots[member] = slot{}
		}
		slots[f.oneof].last = int32(i + 1)
	}
	// The first occurrence goes into the slot itself, and a later one of a single scalar replaces
	// it. The occurrences of a list, a map or a message all count, so they are chained below.
	if !s.isSet() || !f.list && f.message == nil {
		s.part = at
		return nil
	}
	d.parts = append(d.parts, at)
	link := int32(len(d.parts))
	if s.last == 0 {
		s.next = link
	} else {
		d.parts[s.last-1].next = link
	}
	s.last = link
	return nil
}
