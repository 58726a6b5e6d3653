package kafka

import (
	"errors"
	"maps"
	"slices"
)

// perTopicError has the error of each topic in a metadata response. One request may serve several
// concurrent callers, so the response can have topics that a caller has not asked for.
type perTopicError map[string]error

// Error lists the errors of all topics.
func (e perTopicError) Error() string { return e.of(nil).Error() }

// Unwrap gives the errors of all topics to errors.Is.
func (e perTopicError) Unwrap() error { return e.of(nil) }

// of joins the errors of some topics, or all errors if topics is empty.
func (e perTopicError) of(topics []string) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(e)) {
		if len(topics) == 0 || slices.Contains(topics, name) {
			errs = append(errs, e[name])
		}
	}
	return errors.Join(errs...)
}

// concerning returns err without the errors of topics that only other callers have named. For example,
// a commit looks up the output topics. It must not fail because another caller in the same request
// has asked for an input topic that was deleted.
func concerning(topics []string, err error) error {
	if each, ok := errors.AsType[perTopicError](err); ok {
		return each.of(topics)
	}
	return err
}
