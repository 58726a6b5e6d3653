package btree

// First returns the entry with the least key, whose Value is nil for an empty tree. Unlike Scan, it copies
// no node. The entry is valid until the next call of t or of its table.
func (t *Tree) First() (e Entry, err error) {
	var p page
	for depth, id := 0, uint64(root); ; depth++ {
		if err := t.view(&p, depth, id); err != nil || p.bytes == nil {
			return Entry{}, err
		}
		e.Key, e.Value, _ = p.entry(p.start)
		if !p.inner || p.corrupt {
			return e, p.err()
		}
		id = linkedID(e.Value)
	}
}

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

// Before returns the entry with the greatest key below key. It is valid until the next call of t.
func (t *Tree) Before(key []byte) (e Entry, found bool, err error) { return t.before(0, root, key) }

// before does the work of Before for the subtree of the node id.
func (t *Tree) before(depth int, id uint64, key []byte) (e Entry, found bool, err error) {
	n, err := t.load(depth, id)
	if err != nil {
		return e, false, err
	}
	if !n.inner {
		if at := lowerBound(n.entries, key); at > 0 {
			return n.entries[at-1], true, nil
		}
		return e, false, nil
	}

	// The child to which key belongs may have no key below it. The result is then in the previous
	// child.
	for i := n.child(key); i >= 0 && !found && err == nil; i-- {
		e, found, err = t.before(depth+1, n.childID(i), key)
	}
	return e, found, err
}
