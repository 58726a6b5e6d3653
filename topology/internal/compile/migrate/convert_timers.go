package migrate

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// keyTimers gives each key in a stored table a timer that fires at the start.
type keyTimers struct{ table, tag string }

// convert emits the timers for the keys of a stored step. k may be nil.
func (k *keyTimers) convert(step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	if k == nil {
		return nil
	}

	timers := keyed.NewTimerWriter(c.to, c.mergeIntoQueue(emit))
	err := walk(step, func(e verb.Entry) error {
		if e.Table != k.table {
			return nil
		}
		return timers.Set(e.Key, []byte(k.tag))
	})
	if err != nil {
		return err
	}
	return timers.Finish()
}
