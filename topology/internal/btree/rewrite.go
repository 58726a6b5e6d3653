package btree

// RewriteValues returns a stored node with other values. rewrite appends the new value to dst. An
// inner node is returned as it is. It lets a migration change all trees of a table node by node.
func RewriteValues(stored []byte, rewrite func(dst, value []byte) ([]byte, error)) ([]byte, error) {
	var n node
	err := n.decode(stored)
	if err != nil || n.inner {
		return stored, err
	}
	for i := range n.entries {
		if n.entries[i].Value, err = rewrite(nil, n.entries[i].Value); err != nil {
			return nil, err
		}
	}
	return appendNode(nil, false, n.next, n.entries), nil
}

// EditEntries returns a copy of a stored node in which edit has changed the bytes of the values. It
// does not call edit for an inner node.
func EditEntries(stored []byte, edit func(Entry) error) ([]byte, error) {
	var n node
	err := n.decode(stored)
	for i := 0; i < len(n.entries) && err == nil && !n.inner; i++ {
		err = edit(n.entries[i])
	}
	return n.bytes, err
}
