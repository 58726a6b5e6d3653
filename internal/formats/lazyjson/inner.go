package lazyjson

// maxInner limits the Finders for the objects within a document. It keeps their depth below maxDepth.
const maxInner = 32

// skipValue returns the end of the valid value of member n, which starts at data[at], or -1. Nested
// objects usually have the same members in each document, as the top-level ones do, so each
// position n gets an inner Finder (see finder.go) that remembers them. index is that of the
// member's name in f.names, or -1.
//
// If a Lister is attached to the member (Lister.Within), it lists the value in the same pass. An
// object, or an array that starts with one, goes to the inner Finder. The plain scanner takes all
// other values.
func (f *Finder) skipValue(data []byte, at, n, index int) int {
	switch {
	case at+1 >= len(data):
	case index >= 0 && f.listers != nil && f.listers[index] != nil && f.listers[index].scan(data[at:]):
		return at + len(f.listers[index].object)
	case data[at] == '{' && f.enter(n, 1):
		return f.inner[n].object(data, at, nil)
	case data[at] == '[' && data[at+1] == '{' && f.enter(n, 2):
		return f.inner[n].elements(data, at+1)
	}
	return skipAny(data, at, f.depth+1)
}

// skipAny returns the end of the valid value at data[at], or -1. depth counts the objects and
// arrays around the value.
func skipAny(data []byte, at, depth int) int {
	s := scanner{data: data, at: at}
	if s.value(depth) != nil {
		return -1
	}
	return s.at
}

// enter prepares f.inner[n] for the objects within member n. levels is 1 if the value is such an
// object, and 2 if it is an array of them. It reports false if a new Finder is needed but maxInner
// is used up (f.spare counts what is left), or n is beyond the maxLeads positions that a Finder
// remembers.
func (f *Finder) enter(n, levels int) bool {
	if n >= len(f.inner) || f.inner[n] == nil {
		if f.spare == nil || *f.spare == 0 || n >= maxLeads {
			return false
		}
		*f.spare--
		f.inner = append(f.inner, make([]*Finder, max(n+1-len(f.inner), 0))...)
		f.inner[n] = &Finder{spare: f.spare}
	}

	f.inner[n].depth = f.depth + levels
	return true
}

// elements returns the end of the valid array whose first element starts at data[at], or -1.
func (f *Finder) elements(data []byte, at int) int {
	for at < len(data) {
		at = f.Skip(data, at)
		if at < 0 {
			break
		}

		at = skipSpace(data, at)
		if at < len(data) && data[at] == ']' {
			return at + 1
		}
		if at == len(data) || data[at] != ',' {
			break
		}
		at = skipSpace(data, at+1)
	}
	return -1
}

// Skip returns the end of the valid value that starts at data[at], or -1. f must have no names,
// and remembers the members of an object.
func (f *Finder) Skip(data []byte, at int) int {
	if at < len(data) && data[at] == '{' {
		return f.object(data, at, nil)
	}
	return skipAny(data, at, f.depth)
}
