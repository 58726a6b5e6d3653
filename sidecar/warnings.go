package sidecar

import (
	"log/slog"
	"slices"
	"sync"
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

// list returns the warnings in the order in which they were added.
func (w *warnings) list() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}
