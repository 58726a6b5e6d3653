package correct

import (
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

// A database can treat two different Kafka keys as the same row, such as '070' and '70' in an
// integer column. They may be in different partitions, so the tombstone of one can arrive after the
// row of the other, and delete it. Once the database has all tombstones, a second pass therefore
// writes the last row of each key again.

// entriesTable names the table with the entries of the current pass.
func (o *Output) entriesTable() string {
	if o.RewriteTo != nil {
		return "rows"
	}
	return "entries"
}

// beginRewrite starts the second pass if it is due (RewriteTo is set) and has not begun. The
// partition is then read again from its start.
func (p *partition) beginRewrite() {
	if p.topic.RewriteTo == nil || p.Rewriting {
		return
	}
	p.Rewriting = true
	p.spans = spans{Since: scan.Span{To: p.topic.RewriteTo[p.group]}}
	p.countUnread()
}

// noteRewrite keeps a record as the last one of its key. Another producer's row is not written
// again, because that producer may have replaced it meanwhile. Nor is a row whose key belongs in
// another partition; see isHome. The entries of those keys get no wanted row.
func (p *partition) noteRewrite(r *record.Record, isForeign bool) error {
	was, err := p.get(r.Key)
	if err != nil || was.is(live) {
		return err
	}
	if was.flags == 0 {
		if err := p.list(r.Key); err != nil {
			return err
		}
	}

	e := entry{flags: writtenSince}
	if !isForeign && p.isHome(r.Key) {
		e.want = p.topic.rowOf(r)
	}
	return p.put(r.Key, &e)
}
