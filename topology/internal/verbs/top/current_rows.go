package top

import "github.com/weirstream/weir/topology/internal/runtime/keyed"

// KeysTable implements stage.RowHolder.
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

// resend emits the rows in the entry of the call's key, for stage.ResendTag.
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
