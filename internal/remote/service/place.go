package service

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/report/clip"
)

// maxQuotedBytes limits a name from the reply in an error.
const maxQuotedBytes = 64

// placedError is a protocol error at a place in the reply, such as keys[3].emit[0].of.
type placedError struct {
	place string
	cause error
}

func (e *placedError) Error() string { return e.place + ": " + e.cause.Error() }

// at puts a field in front of the place of err. It returns nil for nil.
func at(field string, err error) error {
	if err == nil {
		return nil
	}
	inner, ok := err.(*placedError) //nolint:errorlint // a placedError is never wrapped
	switch {
	case !ok:
		return &placedError{field, err}
	case strings.HasPrefix(inner.place, "["):
		return &placedError{field + inner.place, inner.cause}
	}
	return &placedError{field + "." + inner.place, inner.cause}
}

func atIndex(i int, err error) error {
	if err == nil {
		return nil
	}
	return at("["+strconv.Itoa(i)+"]", err)
}

// quote shortens and quotes a name from the reply, for an error.
func quote(name string) string { return strconv.Quote(clip.Middle(name, maxQuotedBytes)) }

// twice returns the error for a name that a reply may have only once.
func twice(name string) error { return fmt.Errorf("has %s twice, expected once", quote(name)) }
