package avro

import (
	"errors"
	"slices"
	"strings"
)

// maxPathShown is the number of fields that an error shows of a path.
const maxPathShown = 12

// pathError is an error within a field. The path grows while the error returns from nested values,
// so values without errors pay nothing for it.
type pathError struct {
	// reversed has the innermost field first. An element of an array is "[index]".
	reversed []string
	err      error
}

// within adds the name of the enclosing field to the path of err.
func within(name string, err error) error {
	var inner *pathError
	if !errors.As(err, &inner) {
		inner = &pathError{err: err}
	}
	inner.reversed = append(inner.reversed, name)
	return inner
}

// pathLength returns the number of fields that enclose the cause of err.
func pathLength(err error) int {
	if inner := (*pathError)(nil); errors.As(err, &inner) {
		return len(inner.reversed)
	}
	return 0
}

func (e *pathError) Error() string {
	var path string
	hidden := max(len(e.reversed)-maxPathShown, 0)
	for _, name := range slices.Backward(e.reversed[hidden:]) {
		path = join(path, name)
	}
	if hidden > 0 {
		path += "..."
	}
	return "field " + path + ": " + e.err.Error()
}

func (e *pathError) Unwrap() error { return e.err }

// join appends a field or an index to a path.
func join(path, name string) string {
	if path == "" || strings.HasPrefix(name, "[") {
		return path + name
	}
	return path + "." + name
}
