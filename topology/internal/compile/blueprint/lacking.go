package blueprint

// An edit may add the column note to stored rows, which get null there. That is harmless while
// nothing reads it. A second edit that reads note would find the column, and silently get those
// nulls. So each checkpoint remembers such columns, and the second edit needs --accept-nulls.

// Lacking lists, by step, the columns that were added after some of its rows were stored, and that
// no pipeline has read since. For the records of a backlog, it also lists unread columns whose
// definition has changed. The columns of a join begin with "left." or "right.".
type Lacking map[string][]string

// Lacking returns the unread columns that are null or outdated in the rows stored with b.
func (b *Blueprint) Lacking() Lacking { return b.lacking }

// SetLacking makes b list the columns that its stored rows lack.
func (b *Blueprint) SetLacking(l Lacking) { b.lacking = l }
