package star

import "github.com/weirstream/weir/internal/base/sized"

// entry is what home stores about a fact. The stage Rows stores the joined result as its row, and
// everything else in extra bytes beside that row, called the parts (see stage.Assembler). The parts
// begin with a byte of flags, which tell what follows. Below, wide and rest are the fields of
// entry, and waits (waits.go) has the versions and answers that home cannot apply yet.
//
//	factFlag    a link for each join follows, and rest with its length
//	hiddenFlag  the fact has no result, so wide follows with its length
//	waitsFlag   the stored form of waits comes last
type entry struct {
	// wide has the columns of a result, even if an inner join without a match hides that result.
	// rest has the other columns that the joins use (Layout.rest). Both are nil if the key has no
	// fact at present, as when its first version still waits.
	wide, rest []byte
	// links has an element for each join.
	links []link
}

const factFlag, hiddenFlag, waitsFlag = 1, 2, 4

// read decodes the row and the parts that the stage Rows has stored. e then shares their memory.
// e.links must already have an element for each join. storedWaits is nil if nothing waits.
func (e *entry) read(result, parts []byte) (storedWaits []byte, err error) {
	e.wide, e.rest = nil, nil
	clear(e.links)
	if len(parts) == 0 {
		return nil, nil
	}

	flags, rest, ok := parts[0], parts[1:], true
	if flags&factFlag != 0 {
		for i := 0; i < len(e.links) && ok; i++ {
			rest, ok = e.links[i].cut(rest)
		}
		if ok {
			e.rest, rest, ok = sized.Cut(rest)
		}
		e.wide = result
		if ok && flags&hiddenFlag != 0 {
			e.wide, rest, ok = sized.Cut(rest)
		}
		if !ok || e.wide == nil {
			return nil, errCorrupt
		}
	}
	if flags&waitsFlag == 0 {
		return nil, nil
	}
	return rest, nil
}

// appendParts appends the parts of e, and w unless that is nil. It appends nothing if there is no
// fact and w is nil.
func (e *entry) appendParts(dst []byte, joins []Join, w *waits) []byte {
	if e.wide == nil && w == nil {
		return dst
	}

	flags := len(dst)
	dst = append(dst, 0)
	if e.wide != nil {
		dst[flags] |= factFlag
		for i := range e.links {
			dst = e.links[i].append(dst)
		}
		dst = sized.Append(dst, e.rest)
	}
	if e.wide != nil && !e.passes(joins) {
		dst[flags] |= hiddenFlag
		dst = sized.Append(dst, e.wide)
	}
	if w != nil {
		dst[flags] |= waitsFlag
		dst = w.append(dst)
	}
	return dst
}

// passes reports whether the fact exists, and has a match in each inner join among joins. Those are
// all joins of the star, or the first few.
func (e *entry) passes(joins []Join) bool {
	for i := range joins {
		if joins[i].Inner && !e.links[i].matched {
			return false
		}
	}
	return e.wide != nil
}
