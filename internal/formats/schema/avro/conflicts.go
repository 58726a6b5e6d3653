package avro

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/internal/formats/schema"
)

// maxReasons is the number of reasons that Conflicts and Refuses return at most.
const maxReasons = 100

type reasons []string

func (r *reasons) add(path, format string, args ...any) {
	if len(*r) < maxReasons {
		*r = append(*r, cmp.Or(path, "the value")+": "+fmt.Sprintf(format, args...))
	}
}

// Conflicts implements schema.Message.
func (m *message) Conflicts(writer schema.Message) []string {
	c := comparison{seen: map[pair]bool{}}
	if other, ok := writer.(*message); !ok {
		c.add("", "%v", errOtherFormat)
	} else {
		c.compare("", other.root, m.root, 0)
		if c.work > maxResolutionWork {
			c.add("", "%v", errTooComplex)
		}
	}
	return c.reasons
}

// comparison applies the rules of schema resolution. It also reports a changed unit or scale, which
// other readers would silently misread.
type comparison struct {
	reasons
	// seen has the pairs of named types that were compared, which ends the recursion of a recursive
	// schema. work counts toward maxResolutionWork.
	seen map[pair]bool
	work int
}

// compare adds a reason for each alternative of writer that reader cannot read, and descends into
// arrays, maps and named types. path names the field for the messages.
func (c *comparison) compare(path string, writer, reader *node, depth int) {
	for _, w := range writer.alternatives() {
		c.work += 1 + len(reader.branches)
		if c.work > maxResolutionWork || depth > schema.MaxDepth || len(c.reasons) == maxReasons {
			return
		}
		switch r := counterpart(w, reader); {
		case r == nil || !sameMeaning(w, r):
			c.add(path, "%s cannot be read as %s", w, reader)
		case w.element != nil:
			c.compare(path+"[]", w.element, r.element, depth+1)
		case w.name != "" && !c.seen[pair{w, r}]:
			c.seen[pair{w, r}] = true
			c.work += pair{w, r}.resolutionWork()
			c.compareSymbols(path, w, r)
			c.compareFields(path, w, r, depth+1)
		}
	}
}

// sameMeaning reports whether the logical types of two nodes let the reader take the writer's
// values. If only one node has a logical type, that matters only if it is a decimal. Otherwise both
// need the same type and scale, and the reader's precision must suffice, where 0 is unlimited.
func sameMeaning(writer, reader *node) bool {
	if writer.logical == logicalNone || reader.logical == logicalNone {
		return writer.logical.isDecimal() == reader.logical.isDecimal()
	}
	return writer.logical == reader.logical && writer.scale == reader.scale &&
		(reader.precision == 0 || reader.precision >= writer.precision)
}

func (c *comparison) compareSymbols(path string, writer, reader *node) {
	for _, symbol := range writer.symbols {
		if _, ok := reader.positions[symbol]; !ok && reader.defaultSymbol == "" {
			c.add(path, "the reader's %s has neither the symbol %s nor a default", reader, symbol)
		}
	}
}

func (c *comparison) compareFields(path string, writer, reader *node, depth int) {
	matched, missing := matchFields(writer, reader)
	for i, f := range matched {
		if f != nil {
			c.compare(join(path, f.name), writer.fields[i].typ, f.typ, depth)
		}
	}
	for _, f := range missing {
		if !f.hasDefault {
			c.add(join(path, f.name), "the writer's schema lacks the field, and the reader's has no default for it")
		}
	}
}
