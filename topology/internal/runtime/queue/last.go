package queue

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Last returns the time of the last item of a queue that is Ready, or record.NoTime if there is
// none. It moves all items to the state first, so it is slow.
func (q *Queue) Last() (int64, error) {
	if err := q.Flush(); err != nil {
		return 0, err
	}
	last := record.NoTime
	for group := range q.summaries {
		key, err := q.treeOf(group).LastKey()
		if err != nil {
			return 0, step.Fatal(err)
		}
		if len(key) >= timeSize {
			last = max(last, record.ReadTime(key))
		}
	}
	return last, nil
}
