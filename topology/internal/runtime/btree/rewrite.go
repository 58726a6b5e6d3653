package btree

// RewriteValues returns a stored node with other values. rewrite appends the new value to dst. An
// inner node is returned as it is. It lets a migration change all trees of a table node by node.
func RewriteValues(stored []byte, rewrite func(dst, value []byte) ([]byte, error)) ([]byte, error) {
	return RewriteEntries(stored, func(e Entry) ([]byte, error) { return rewrite(nil, e.Value) })
}

// RewriteEntries returns a stored node in which each entry has the value that rewrite returns for
// it. An inner node is returned as it is.
func RewriteEntries(stored []byte, rewrite func(Entry) ([]byte, error)) ([]byte, error) {
	var n node
	err := n.decode(stored)
	if err != nil || n.inner {
		return stored, err
	}
	for i := range n.entries {
		if n.entries[i].Value, err = rewrite(n.entries[i]); err != nil {
			return nil, err
		}
	}
	return appendNode(nil, false, n.next, n.entries), nil
}
