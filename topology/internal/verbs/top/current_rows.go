package top

import "github.com/weirstream/weir/topology/internal/runtime/keyed"

// If an edit adds a reader that needs the results as a stored table, the restore builds that table
// from the lists of the top. This works only for packed lists, which have one entry for each key.

// KeysTable implements stage.RowHolder. It returns "" unless the lists are packed.
func (s *State) KeysTable() string {
	if !s.Packed {
		return ""
	}
	return listsTable
}

// CurrentRows implements stage.RowHolder.
func (s *State) CurrentRows(entries keyed.Entries, _ keyed.Values, groups int) keyed.Entries {
	return s.UnpackRows(groups).Entries(entries)
}

// resend emits all rows in the packed list of the call's key again. An edit asks for that with a
// timer that has stage.ResendTag.
func (h *keeper) resend(c *keyed.Call, entry []byte) error {
	l, err := readPackedList(entry)
	if err != nil {
		return err
	}

	emit := func(value []byte) { c.Emit(value, h.ctx.Now().UnixMilli()) }
	for i, stored := range l.rows {
		if h.after, err = h.open.codec.Unpack(h.after[:0], stored.row); err != nil {
			return err
		}
		h.writer.send(c, l.slots.at(i), nil, h.after, emit)
	}
	return nil
}
