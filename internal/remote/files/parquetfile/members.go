package parquetfile

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/redact"
)

// maxShownName is the number of bytes of an unknown field's name that an error shows.
const maxShownName = 64

// members assigns the members of one object after another to the children of a record.
type members struct {
	lister *lazyjson.Lister
	byName map[string]int
	// names has the member's name for each child, or "" if it has none.
	names []string
	// found has the member of the present object for each child.
	found []member
	// next is the child after that of the last member. Members usually have the order of the children.
	next int
}

// member is zero if the object lacks it.
type member struct {
	value []byte
	form  lazyjson.Form
}

func newMembers(record *Node) *members {
	n := len(record.Children)
	m := &members{lister: lazyjson.NewLister(), byName: record.Fields, names: make([]string, n), found: make([]member, n)}
	for name, i := range record.Fields {
		m.names[i] = name
	}
	return m
}

// find sets m.found for a valid object. The last of two members with one name wins.
func (m *members) find(object []byte, p *Policy) error {
	if m.lister.Listed(object) == nil {
		m.lister.List(object)
	}
	listed := m.lister.Listed(object)
	if listed == nil {
		return lazyjson.Members(object, func(name, value []byte) error { return m.add(name, value, lazyjson.Unknown, p) })
	}
	for i, span := range listed.Values {
		if err := m.add(listed.Names[i], span.In(object), span.Form, p); err != nil {
			return err
		}
	}
	return nil
}

func (m *members) add(name, value []byte, form lazyjson.Form, p *Policy) error {
	i, known := m.next, m.next < len(m.names) && len(name) > 0 && m.names[m.next] == string(name)
	if !known {
		i, known = m.byName[string(name)]
	}
	switch {
	case known:
		m.found[i], m.next = member{value, form}, i+1
	case isNull(value):
	case p.LeftOut != nil:
		p.LeftOut(name)
	default:
		field := redact.Wrap(fmt.Errorf("%q", clip.Middle(string(name), maxShownName)))
		return fmt.Errorf("the field %w has no column%s", field, p.NoColumnHint)
	}
	return nil
}

// forget drops all references to the object, whose memory may hold another one next time.
func (m *members) forget() {
	clear(m.found)
	m.next = 0
	m.lister.List(nil)
}

// keySet has the keys of one map. Most maps have so few that comparing is faster than hashing.
type keySet struct {
	few  [][]byte
	more map[string]bool
}

func (k *keySet) reset() { k.few, k.more = k.few[:0], nil }

// add reports whether key is new. Its memory must stay unchanged until reset.
func (k *keySet) add(key []byte) bool {
	const maxFew = 16
	for _, other := range k.few {
		if string(other) == string(key) {
			return false
		}
	}
	switch {
	case len(k.few) < maxFew:
		k.few = append(k.few, key)
	case k.more == nil:
		k.more = map[string]bool{string(key): true}
	case k.more[string(key)]:
		return false
	default:
		k.more[string(key)] = true
	}
	return true
}
