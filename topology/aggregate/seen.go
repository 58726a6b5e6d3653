package aggregate

import (
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// count_distinct(user) by shop must count a user only once for each shop, so it remembers the users
// that it has seen. There can be millions, so each pair of shop and user is an entry of its own,
// outside the entry of the shop. With a TTL, each such entry has its own time of last use.

// The values that a distinct field has seen are the keys of a table: verb.AppendKey of the record's
// key and the value as JSON. With Layout.Shared, all fields use sharedTable. An entry there has a bit
// for each distinct field, in their order and from the lowest bit of the first byte on. Fields over
// one column thus share their entries, whatever conditions their arguments have.
//
// Otherwise each field has the table "distinct.FIELD". An entry there is one zero byte, which an
// expiry.Use precedes if keys have a TTL.
const (
	seenTable   = "distinct"
	sharedTable = seenTable
)

func isSeenTable(name string) bool {
	return name == sharedTable || strings.HasPrefix(name, seenTable+".")
}

// canShare reports whether the distinct fields should use sharedTable. That needs at least two of
// them, and no TTL, because with a TTL each field has its own time of last use for a value.
func (l *Layout) canShare() bool { return l.Life == nil && len(l.distinctFields()) > 1 }

// sharesSeen reports whether the distinct fields use sharedTable. In form 2 they always do, even
// though Layout.Shared is not set.
func (l *Layout) sharesSeen() bool { return l.Shared || l.Form == secondForm }

// distinctFields returns the indexes of count_distinct, sum_distinct and similar fields.
func (l *Layout) distinctFields() (fields []int) {
	for i, f := range l.Fields {
		if f.isDistinct() {
			fields = append(fields, i)
		}
	}
	return fields
}

// seenPlace tells where a distinct field notes that it has seen a value. An entry of the table has
// the times for the TTL, if any, and then size bytes. In sharedTable, the field's bit is mask in
// the byte with the index at. In a table of one field, mask is 0, because the existence of the
// entry shows that the value was seen.
type seenPlace struct {
	table    string
	size, at int
	mask     byte
}

// seenPlaceOf returns the place of the distinct field with the given index in l.Fields.
func (l *Layout) seenPlaceOf(field int) seenPlace {
	if !l.sharesSeen() {
		return seenPlace{table: seenTable + "." + l.Fields[field].Name, size: 1}
	}
	fields := l.distinctFields()
	i := slices.Index(fields, field)
	return seenPlace{table: sharedTable, size: (len(fields) + 7) / 8, at: i / 8, mask: 1 << (i % 8)}
}

var errCorruptSeen = errors.New("a distinct value in the state is corrupt")

func (p *seenPlace) check(bits []byte) error {
	if len(bits) != p.size {
		return errCorruptSeen
	}
	return nil
}

func (p *seenPlace) isSet(bits []byte) bool { return bits[p.at]&p.mask == p.mask }

func (p *seenPlace) set(bits []byte) { bits[p.at] |= p.mask }

// seenField is a distinct field of a running operator.
type seenField struct {
	seenPlace
	store verb.Table
	// column is the index of the field in Layout.Fields and in fold.args.
	column int
	// counts is true for count_distinct. canonical is true if the argument follows the current key
	// form, and false if it keeps key form 0. The forms may encode a value differently, so two fields
	// share a lookup only if they have the same one.
	counts, canonical bool
}

// openSeen sets f.seen.
func (f *fold) openSeen(columns accumulate.Columns) (err error) {
	var store verb.Table
	for _, i := range f.layout.distinctFields() {
		place := f.layout.seenPlaceOf(i)
		if store == nil || !f.layout.Shared {
			if store, err = f.ctx.Table(place.table); err != nil {
				return err
			}
		}
		f.seen = append(f.seen, seenField{
			seenPlace: place, store: store, column: i,
			counts: columns[i].Function == accumulate.CountDistinct, canonical: columns[i].Argument.Canonical(),
		})
	}
	f.scratch.fields = make([]int, len(f.seen))
	return nil
}

// addDistinct notes the current record's arguments of all distinct fields as seen for its key. An
// argument that the key has seen before becomes null in f.args, so that the accumulators ignore it.
// entry is the entry of the record's key.
func (f *fold) addDistinct(group record.KeyGroup, key, entry []byte) (err error) {
	fields := f.scratch.fields[:0]
	for i := range f.seen {
		if !f.args[f.seen[i].column].IsNull() {
			fields = append(fields, i)
		}
	}
	for len(fields) > 0 && err == nil {
		fields, err = f.addValue(fields, group, key, entry)
	}
	return err
}

// addValue looks up and notes one value: the argument of the first of fields, which are indexes
// into f.seen. In a shared table, the same lookup also serves each other field with the same value.
// addValue returns the fields that remain, in the memory of fields. With a TTL, an expired value
// counts as unseen.
func (f *fold) addValue(fields []int, group record.KeyGroup, key, entry []byte) (others []int, err error) {
	first := &f.seen[fields[0]]
	v := f.args[first.column]
	f.scratch.key, err = f.arguments.AppendDistinct(verb.AppendKey(f.scratch.key[:0], key, nil), first.column, v)
	if err != nil {
		return nil, columnerror.Wrap(f.layout.Fields[first.column].Name, err)
	}

	stored, found, err := first.store.Upsert(group, f.scratch.key, f.header.useSize+first.size)
	if err == nil && len(stored) != f.header.useSize+first.size {
		err = errCorruptSeen
	}
	if err != nil {
		return nil, step.Fatal(err)
	}
	if f.horizon != nil {
		expired, err := f.renewValue(first.store, group, key, stored, expiry.ReadUse(entry))
		f.noteValue(first, entry, found && !expired)
		return fields[1:], step.Fatal(err)
	}

	others = fields[:0]
	for _, i := range fields {
		s := &f.seen[i]
		// A field needs a lookup of its own if it has another table, value or key form.
		if s != first && (!f.layout.Shared || f.args[s.column] != v || s.canonical != first.canonical) {
			others = append(others, i)
			continue
		}
		f.noteValue(s, entry, found && s.isSet(stored))
		s.set(stored)
	}
	return others, nil
}

// noteValue applies the result of a lookup to one field. It sets an argument that was seen before
// to null, and adds a new one to the count of a count_distinct.
func (f *fold) noteValue(s *seenField, entry []byte, seen bool) {
	if seen {
		f.args[s.column] = row.Value{}
	} else if s.counts {
		f.addCount(entry[f.header.size:], s.column, 1)
	}
}

// renewValue gives the stored entry of a distinct value the times of its key (use), and reports
// whether the value had expired before. If the value is undated and its key no longer is, the time
// that dateSeen has noted stands in for its own. Without that note, the value counts as expired.
func (f *fold) renewValue(
	table verb.Table, group record.KeyGroup, key, stored []byte, use expiry.Use,
) (expired bool, err error) {
	was := expiry.ReadUse(stored)
	use.Put(stored)
	if !was.Dated() && use.Dated() {
		note, _, err := table.Get(group, verb.AppendKey(nil, key, nil))
		if err != nil || len(note) < expiry.UseSize {
			return true, err
		}
		was = expiry.ReadUse(note)
	}
	return f.horizon.Expired(group, was, use), nil
}

// dateSeen is called when an undated key gets its first record with a time. The distinct values
// that the key has seen so far are undated too, and their TTL must start now. Instead of rewriting
// them all, dateSeen stores the time once in each table, where renewValue finds it. That note is
// the entry for the empty value, which no record can have.
func (f *fold) dateSeen(group record.KeyGroup, key []byte, use expiry.Use) error {
	note := make([]byte, expiry.UseSize+1)
	use.Put(note)
	for _, s := range f.seen {
		if err := s.store.Put(group, verb.AppendKey(nil, key, nil), note); err != nil {
			return err
		}
	}
	return nil
}
