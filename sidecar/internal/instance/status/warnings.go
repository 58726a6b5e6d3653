package status

import (
	"context"
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/topology"
)

// maxWarnings bounds the warnings that an instance keeps for its status.
const maxWarnings = 100

// warnings collects likely mistakes that do not stop the job. Any goroutine may use it.
type warnings struct {
	logger *slog.Logger
	mu     sync.Mutex
	texts  []string
}

// add logs a warning and keeps it for the status, unless the same text was added before.
func (w *warnings) add(text string) {
	w.mu.Lock()
	isNew := len(w.texts) < maxWarnings && !slices.Contains(w.texts, text)
	if isNew {
		w.texts = append(w.texts, text)
	}
	w.mu.Unlock()
	if isNew {
		w.logger.Warn(text)
	}
}

// Withdraw removes a text of Warn from the status.
func (t *Tracker) Withdraw(text string) {
	t.warnings.mu.Lock()
	defer t.warnings.mu.Unlock()
	t.warnings.texts = slices.DeleteFunc(t.warnings.texts, func(kept string) bool { return kept == text })
}

// list returns the warnings in the order in which they were added.
func (w *warnings) list() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}

// unseenFieldsEvery is the time between two checks for fields that no record has had.
const unseenFieldsEvery = 5 * time.Second

// LogUnseenFields logs each field once that expressions read and that no record has had, each that
// a sink leaves out, and each wrong comparison of timestamps, until stop is called.
func LogUnseenFields(graph *topology.Graph, logger *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	changing := regexp.MustCompile(`no record of \d+|;.*`)
	var running sync.WaitGroup
	running.Go(func() {
		logged := map[string]bool{}
		for sleep.For(ctx, unseenFieldsEvery) == nil {
			for _, message := range slices.Concat(graph.UnseenFields(), graph.LeftOutFields(), graph.WrongTimeComparisons()) {
				if field := changing.ReplaceAllString(message, ""); !logged[field] {
					logged[field] = true
					logger.Warn(message)
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
