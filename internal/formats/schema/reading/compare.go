package reading

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/clip"
)

// maxVisits bounds the pairs of types that Compare follows path by path within one column. A type
// may occur at exponentially many paths, and a recursive one at any depth. A path that is not followed
// differs as a whole if anything within its type does.
const maxVisits = 1 << 10

// maxShownBytes limits a default in a message.
const maxShownBytes = 60

// Difference is a part of the JSON that a stored row may have otherwise than the new schema gives it.
type Difference struct {
	// Path has the names of the fields that lead to the part. Lists and maps add no name.
	Path []string
	// Symbol is empty unless an enum has changed. Only the rows that have that string within the part
	// then differ.
	Symbol string
	// Reason is a phrase for messages, such as "was named city".
	Reason string
	// IsNew is true if the old schema lacks the field. IsEarlier is true for a result of Earlier.
	IsNew, IsEarlier bool
	// IsOfColumn is true if the cause is the type of a column, and not the schema.
	IsOfColumn bool
}

// Name returns the path, with dots between its names.
func (d Difference) Name() string { return strings.Join(d.Path, ".") }

const symbolSeparator = " = "

// String returns the form in which a checkpoint lists a difference that no query reads yet.
func (d Difference) String() string {
	if d.Symbol == "" {
		return d.Name()
	}
	return d.Name() + symbolSeparator + d.Symbol
}

// Earlier returns the difference for a result of String.
func Earlier(text string) Difference {
	name, symbol, _ := strings.Cut(text, symbolSeparator)
	return Difference{
		Path: strings.Split(name, "."), Symbol: symbol, Reason: "has changed in an earlier edit", IsEarlier: true,
	}
}

// Compare returns the differences between the JSON that was has made and the JSON that is makes of
// the same payloads. A removed field is none. The result is nil if either schema is, or if the two
// have different framings or formats, and so no payload in common.
func Compare(was, is *Schema) []Difference {
	if was == nil || is == nil || was.Match != is.Match {
		return nil
	}
	c := comparison{was: was, is: is, open: map[[2]int]bool{}, summaries: map[[2]int][]Difference{}}
	c.alternatives(nil, was.Roots, is.Roots)
	return c.found
}

// FollowsRegistry reports whether both schemas are the latest in a registry, so that they may differ
// without an edit. Either may be nil.
func FollowsRegistry(was, is *Schema) bool {
	return was != nil && is != nil && was.IsLatest && is.IsLatest
}

type comparison struct {
	was, is *Schema
	found   []Difference
	// open has the pairs of types that enclose the current one, and visits counts those of the column.
	open   map[[2]int]bool
	visits int
	// summaries caches the results of summary. It is nil in the comparison that summary makes, which
	// follows each pair once.
	summaries map[[2]int][]Difference
}

func (c *comparison) add(path []string, d Difference) {
	d.Path = slices.Clone(path)
	c.found = append(c.found, d)
}

// alternatives compares the types that have the same name, or else the only type of each side. A
// stored row cannot have an alternative that only the new schema knows.
func (c *comparison) alternatives(path []string, was, is []int) {
	for _, a := range was {
		for _, b := range is {
			if len(was) == 1 && len(is) == 1 || c.was.Types[a].Name == c.is.Types[b].Name {
				c.types(path, a, b)
			}
		}
	}
}

func (c *comparison) types(path []string, a, b int) {
	was, is := &c.was.Types[a], &c.is.Types[b]
	if was.Form != is.Form {
		c.add(path, Difference{Reason: fmt.Sprintf("was read as %s, and is now read as %s", was.Form, is.Form)})
		return
	}
	c.symbols(path, was, is)

	pair := [2]int{a, b}
	switch isSummary := c.summaries == nil; {
	case was.Fields == nil && was.Elements == nil && is.Fields == nil, isSummary && c.open[pair]:
		return
	case !isSummary && (c.open[pair] || c.visits > maxVisits):
		for _, d := range c.summary(pair) {
			c.add(path, d)
		}
		return
	}

	c.open[pair] = true
	c.visits++
	c.alternatives(path, was.Elements, is.Elements)
	for i := range is.Fields {
		if len(path) == 0 {
			c.visits = 0
		}
		c.field(append(slices.Clip(path), is.Fields[i].Name), was, is, &is.Fields[i])
	}
	c.open[pair] = c.summaries == nil
}

// summary returns the differences within a pair of types, to be reported for the pair as a whole.
// Those are one for each symbol, or else a single one.
func (c *comparison) summary(pair [2]int) []Difference {
	if found, isKnown := c.summaries[pair]; isKnown {
		return found
	}
	inner := comparison{was: c.was, is: c.is, open: map[[2]int]bool{}}
	inner.types(nil, pair[0], pair[1])
	if i := slices.IndexFunc(inner.found, func(d Difference) bool { return d.Symbol == "" }); i >= 0 {
		d := inner.found[i]
		inner.found = []Difference{{Reason: "contains the field " + d.Name() + ", which " + d.Reason}}
	}
	c.summaries[pair] = inner.found
	return inner.found
}

// symbols adds each name of the old enum that may stand for a value which now has another name.
func (c *comparison) symbols(path []string, was, is *Type) {
	nameOf := func(t *Type, value string) string { return cmp.Or(t.Symbols[value], t.Other, value) }
	renamed := map[string]string{}
	for _, value := range slices.Concat(slices.Sorted(maps.Keys(was.Symbols)), slices.Sorted(maps.Keys(is.Symbols))) {
		if old, now := nameOf(was, value), nameOf(is, value); old != now {
			renamed[old] = now
		}
	}
	if was.Other != "" && was.Other != is.Other {
		renamed[was.Other] = cmp.Or(is.Other, "the producer's name")
	}
	for _, old := range slices.Sorted(maps.Keys(renamed)) {
		c.add(path, Difference{Symbol: old, Reason: "now has " + renamed[old] + " for such values"})
	}
}

// field compares f, a field of the record is, with the record was.
func (c *comparison) field(path []string, was, is *Type, f *Field) {
	// Without numbers, a record with more or fewer fields cannot be the same payload.
	hasNumbers := c.is.Match == ByNumber || c.is.Match == ByPosition && len(was.Fields) == len(is.Fields)
	old := was.field(func(o *Field) bool { return o.Name == f.Name })
	former := was.field(func(o *Field) bool {
		return hasNumbers && o.Number == f.Number || slices.Contains(f.Aliases, o.Name)
	})

	switch {
	case old == nil && former != nil:
		c.add(path, Difference{Reason: "was named " + former.Name, IsNew: true})
	case old == nil:
		if reason := c.whyMissed(f); reason != "" {
			c.add(path, Difference{Reason: reason, IsNew: true})
		}
	case hasNumbers && old.Number != f.Number:
		c.add(path, Difference{Reason: fmt.Sprintf("had the %s %d, and now has %d", c.is.Match, old.Number, f.Number)})
	case c.is.Match != ByPosition && old.Absent != f.Absent:
		c.add(path, Difference{Reason: fmt.Sprintf("had the default %s, and now has %s", shown(old), shown(f))})
	case c.is.Match == ByName && !slices.Equal(old.Aliases, f.Aliases):
		c.add(path, Difference{Reason: "has other aliases"})
	default:
		c.alternatives(path, old.Types, f.Types)
	}
}

// whyMissed tells why a stored row may need a value in f, a field that the old schema lacks. It
// returns "" if null is right for each stored row without the field.
func (c *comparison) whyMissed(f *Field) string {
	switch {
	case c.was.Match == ByNumber && !c.was.HasWriters:
		return "is new, and its bytes in the stored records were skipped"
	case f.Absent != "":
		return "is new, and has the default " + shown(f)
	case c.is.Match == ByName && f.Aliases != nil:
		return "is new, and has aliases"
	}
	return ""
}

func shown(f *Field) string { return clip.Middle(cmp.Or(f.Absent, "null"), maxShownBytes) }
