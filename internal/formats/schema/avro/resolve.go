package avro

import "slices"

// A record may have been written with another version of a schema than the job reads with. This
// file has Avro's rules of schema resolution: which of the reader's types and fields corresponds to
// one of the writer's. An alternative is a branch of a union, or the type itself if it is no union.

// maxResolutionWork bounds the types, fields and branches that are looked at to compare two
// schemas. Each type of one schema may be compared with many of the other, so a limit on the size
// of each schema is not enough.
const maxResolutionWork = 1 << 22

// pair is a writer's type and a reader's type.
type pair struct{ writer, reader *node }

// The degrees to which a reader's type matches a writer's, from worst to best.
const (
	noMatch = iota
	promotedMatch
	shortNameMatch
	aliasMatch
	exactMatch
)

// counterpart returns the alternative of reader that best matches writer, or nil if none matches.
// writer must not be a union.
func counterpart(writer, reader *node) (best *node) {
	bestDegree := noMatch
	for _, candidate := range reader.alternatives() {
		if degree := matchOf(writer, candidate); degree > bestDegree {
			best, bestDegree = candidate, degree
		}
	}
	return best
}

// decodedAs returns the alternative of reader that reads writer, or nil. Unlike counterpart, it
// also follows the aliases of the writer, so that a type which a producer has renamed still matches
// its old name in the reader's schema.
func decodedAs(writer, reader *node) *node {
	if found := counterpart(writer, reader); found != nil || len(writer.aliases) == 0 {
		return found
	}
	for _, r := range reader.alternatives() {
		if r.kind == writer.kind && (r.kind != kindFixed || r.width == writer.width) &&
			slices.Contains(writer.aliases, r.name) {
			return r
		}
	}
	return nil
}

// matchOf returns the degree to which reader matches writer, neither of which is a union. Types
// without names, such as two arrays, match exactly if their kinds do.
func matchOf(writer, reader *node) int {
	switch {
	case promotes(writer.kind, reader.kind):
		return promotedMatch
	case writer.kind != reader.kind || writer.kind == kindFixed && writer.width != reader.width:
		return noMatch
	case writer.name == reader.name:
		return exactMatch
	case slices.Contains(reader.aliases, writer.name):
		return aliasMatch
	case shortName(writer.name) == shortName(reader.name):
		return shortNameMatch
	}
	return noMatch
}

// promotes reports whether Avro's schema resolution converts the first kind to the second: along
// int, long, float and double, or between string and bytes.
func promotes(from, to kind) bool {
	return kindInt <= from && from < to && to <= kindDouble ||
		from == kindString && to == kindBytes || from == kindBytes && to == kindString
}

// matchFields pairs the fields of two records. matched has the reader's field for each field of
// writer, or nil. missing has the reader's fields that writer lacks. Fields are paired by name
// first, and the remaining ones by the reader's aliases.
func matchFields(writer, reader *node) (matched, missing []*field) {
	matched = make([]*field, len(writer.fields))
	for i, f := range writer.fields {
		matched[i] = reader.field(f.name)
	}
	for _, f := range reader.fields {
		found := writer.field(f.name) != nil
		for _, alias := range f.aliases {
			// An alias counts only if the reader's field and the writer's are both still unpaired.
			if i, ok := writer.positions[alias]; ok && !found && matched[i] == nil {
				matched[i], found = f, true
			}
		}
		if !found {
			missing = append(missing, f)
		}
	}
	return matched, missing
}

// decodedFields pairs the fields of two records. Unlike matchFields, it also follows the aliases of
// the writer. A producer may rename a field after the job has loaded its schema, and only the
// writer's alias then links the new name to the old one.
func decodedFields(writer, reader *node) (matched, missing []*field) {
	matched, missing = matchFields(writer, reader)
	// open has the reader's fields that are still unpaired, by name.
	open := make(map[string]*field, len(missing))
	for _, f := range missing {
		open[f.name] = f
	}
	for i, f := range writer.fields {
		for _, alias := range f.aliases {
			if matched[i] == nil {
				matched[i] = open[alias]
				delete(open, alias)
			}
		}
	}
	return matched, slices.DeleteFunc(missing, func(f *field) bool { return open[f.name] == nil })
}

// resolutionWork returns what it costs to compare the two types, without the types within them.
func (p pair) resolutionWork() int {
	work := 1 + len(p.writer.fields) + len(p.writer.symbols) + len(p.writer.branches)
	if p.reader != nil {
		work += len(p.reader.fields) + len(p.reader.branches)
	}
	return work
}
