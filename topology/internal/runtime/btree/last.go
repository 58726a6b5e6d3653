package btree

// LastKey returns the greatest key, or nil for an empty tree. It is valid until the next call of t or
// of its table.
func (t *Tree) LastKey() (key []byte, err error) {
	var p page
	for depth, id := 0, uint64(root); ; depth++ {
		if err := t.view(&p, depth, id); err != nil {
			return nil, err
		}
		var link []byte
		for at := p.start; at < len(p.bytes); {
			key, link, at = p.entry(at)
		}
		if !p.inner || p.corrupt {
			return key, p.err()
		}
		id = linkedID(link)
	}
}
