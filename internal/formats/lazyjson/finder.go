package lazyjson

import "encoding/binary"

// Finder locates the members with given names in a stream of JSON objects. Consecutive documents
// nearly always have the same members in the same order. A Finder remembers the text before each
// value, such as `,"price":`, and compares that text instead of parsing it and looking up the name.
// That text is called a lead. A Finder belongs to one goroutine.
type Finder struct {
	names []string
	// leads has the last lead that was seen at each position in an object.
	leads []lead
	// spans and texts are scratch memory, with an element for each name.
	spans []Span
	texts [][]byte
	// inner has the Finder, or nil, for the objects within the value at each position. depth counts
	// the objects and arrays that enclose the objects which this Finder scans.
	inner []*Finder
	depth int
	// spare is the number of inner Finders that may still be added. A Finder shares this counter
	// with all its inner ones. It is nil in the zero Finder, which gets no inner ones.
	spare *int
	// lister is the Lister that owns this Finder, or nil. With one, the Finder reports every
	// member, by its position in the object.
	lister *Lister
	// listers has the Lister, or nil, for the value of each name. It is nil before Lister.Within.
	listers []*Lister
	// positions has the result of positionsIn for the listings that have layout.
	layout    Layout
	positions []int
}

// A Finder remembers up to maxLeads leads of up to maxLeadSize bytes, and parses all others.
const maxLeads, maxLeadSize = 256, 64

// lead is the valid text between two values of an object, or before the first value.
type lead struct {
	// words are the first 16 bytes of text, and masks select those that belong to the lead.
	words, masks [2]uint64
	size         int // the length of the lead in text
	// index is that of the member's name in Finder.names, or -1.
	index int
	// text holds the lead. At least 32 bytes of other fields must precede it in this struct,
	// because the assembly code of skipMembers also loads the bytes before it, and ignores them.
	text [maxLeadSize]byte
	// common is true if the last value after this lead was neither an object nor an array. Only
	// then is it worth trying skipMembers, which stops at those.
	common bool
}

// NewFinder returns a Finder of the members with the given names.
func NewFinder(names []string) *Finder {
	spare := maxInner
	return &Finder{names: names, spans: make([]Span, len(names)), texts: make([][]byte, len(names)), spare: &spare}
}

// Names returns the names that f looks for.
func (f *Finder) Names() []string { return f.names }

// Fields sets out[i] to the text of the member with the i-th name of f, or to nil. Its results and
// errors are those of the function Fields.
func (f *Finder) Fields(data []byte, out [][]byte) error { return f.FieldsListed(data, nil, out) }

// object returns the end of the valid object that starts at data[at], or -1. It sets the elements of
// out for the members that it finds.
//
// For member n, it tries the fastest way first: skipMembers passes a run of members at once, then
// the remembered lead is compared, and only then does learn parse the text.
func (f *Finder) object(data []byte, at int, out []Span) int {
	for n := 0; ; n++ {
		if n < len(f.leads) && f.leads[n].common {
			end, members := skipMembers(data, at, f.leads[n:], out)
			at, n = end, n+members
		}
		var index int
		switch {
		case n < len(f.leads) && f.leads[n].starts(data[at:]):
			at, index = at+f.leads[n].size, f.leads[n].index
		case n > 0 && at < len(data) && data[at] == '}': // the usual end, without space before the brace
			return at + 1
		default:
			if end := skipClosing(data, at, n); end > 0 {
				return end
			}
			at, index = f.learn(data, at, n)
			if at < 0 {
				return -1
			}
		}
		start := at
		var form Form
		at, form = skipCommonValue(data, start)
		if at < 0 {
			start = skipSpace(data, start)
			at = f.skipValue(data, start, n, index)
			if at < 0 {
				return -1
			}
		}
		if n < len(f.leads) {
			f.leads[n].common = data[start] != '{' && data[start] != '['
		}
		if index >= 0 {
			out[index] = Span{uint32(start), uint32(at), form}
		}
	}
}

// starts reports whether text starts with the lead.
func (l *lead) starts(text []byte) bool {
	if l.size > 16 || len(text) < 16 {
		return len(text) >= l.size && string(text[:l.size]) == string(l.text[:l.size])
	}
	return binary.LittleEndian.Uint64(text)&l.masks[0] == l.words[0] &&
		binary.LittleEndian.Uint64(text[8:])&l.masks[1] == l.words[1]
}

// skipClosing returns the end of an object that has nothing more after n members, or -1. The index
// at is the end of the last member, or the opening brace if n is 0.
func skipClosing(data []byte, at, n int) int {
	if n == 0 {
		at++
	}
	at = skipSpace(data, at)
	if at < len(data) && data[at] == '}' {
		return at + 1
	}
	return -1
}

func skipSpace(data []byte, at int) int {
	s := scanner{data: data, at: at}
	s.space()
	return s.at
}

// skipCommonValue returns the end of the string or the positive int at data[at] within an object. It
// returns -1 for any other text, and for an int that no comma or brace follows directly, since that
// may be the start of 1.5 or 1e3.
func skipCommonValue(data []byte, at int) (int, Form) {
	if at >= len(data) {
		return -1, Unknown
	}
	switch c := data[at]; {
	case c == '"':
		end := skipPlain(data, at+1)
		if end < len(data) && data[end] == '"' {
			return end + 1, PlainString
		}
		// str skips the byte at s.at as if it were the opening quote, so it resumes where skipPlain
		// has stopped.
		if s := (scanner{data: data, at: end - 1}); s.str() == nil {
			return s.at, Unknown
		}
	case c >= '1' && c <= '9':
		if end := skipDigits(data, at+1); end < len(data) && (data[end] == ',' || data[end] == '}') {
			return end, Digits
		}
	}
	return -1, Unknown
}

// learn parses and remembers the lead of member n, which starts at data[at]. It returns the end of
// the lead, or -1 if there is no valid one, and the index of the member's name in f.names, or -1.
// For a Lister, the index is n, and a lead that cannot be remembered counts as invalid.
func (f *Finder) learn(data []byte, at, n int) (end, index int) {
	s, opening := scanner{data: data, at: at}, byte('{')
	if n > 0 {
		s.space()
		opening = ','
	}
	if s.peek() != opening {
		return -1, -1
	}
	s.at++
	name, err := s.name()
	if err != nil {
		return -1, -1
	}
	index = indexOf(name, f.names)
	if f.lister != nil {
		if s.at-at > maxLeadSize || !f.lister.setName(n, name) {
			return -1, -1
		}
		index = n
	}
	if n < maxLeads {
		f.remember(n, data[at:s.at], index)
	}
	return s.at, index
}

// remember stores text as the lead of member n, with the index of the member's name. A text that is
// too long leaves an existing lead in place.
func (f *Finder) remember(n int, text []byte, index int) {
	if len(text) > maxLeadSize {
		if n < len(f.leads) {
			return
		}
		// f.leads can have no gap, so this position needs a placeholder. The lead of a member with
		// the empty name serves: it is valid JSON, and rarely matches.
		text, index = []byte(`,"":`), indexOf([]byte(`""`), f.names)
		if n == 0 {
			text[0] = '{'
		}
	}
	if n == len(f.leads) {
		f.leads = append(f.leads, lead{})
	}
	l := &f.leads[n]
	l.size, l.index = copy(l.text[:], text), index
	for i := range l.words {
		l.masks[i] = 1<<(8*uint(max(l.size-8*i, 0))) - 1
		l.words[i] = binary.LittleEndian.Uint64(l.text[8*i:]) & l.masks[i]
	}
}
