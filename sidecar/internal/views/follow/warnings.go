package follow

import (
	"log/slog"
	"sync/atomic"
)

// warning is a text that one goroutine sets, and any may read. It is empty if all is well.
type warning struct{ text atomic.Value }

// set replaces the text, and logs it if it is new and not empty.
func (w *warning) set(logger *slog.Logger, text string) {
	former := w.text.Swap(text)
	if text != "" && text != former {
		logger.Warn(text)
	}
}

// Warnings returns the problems that endanger the next load of the view. The texts name the view,
// and quote no record.
func (v *View) Warnings() (list []string) {
	for _, w := range []*warning{&v.topicWarning, &v.snapshotWarning} {
		if text, _ := w.text.Load().(string); text != "" {
			list = append(list, text)
		}
	}
	return list
}
