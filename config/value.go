package config

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/nearest"
)

// This file parses the text of a setting into its field of Config, and checks its bounds.

// Size is a number of bytes.
type Size int64

// String writes s with the largest binary unit that divides it.
func (s Size) String() string {
	units := []struct {
		name  string
		bytes Size
	}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}
	for _, u := range units {
		if s != 0 && s%u.bytes == 0 {
			return fmt.Sprint(int64(s/u.bytes)) + u.name
		}
	}
	return fmt.Sprint(int64(s))
}

func parseSize(text string) (Size, error) {
	n, err := humanize.ParseBytes(text)
	if err != nil || n > math.MaxInt64 || strings.Contains(text, ",") { // humanize ignores commas: 1,5GiB would be 15GiB
		return 0, fmt.Errorf("%q is not a size, expected one such as 64MiB", text)
	}
	return Size(n), nil
}

// parse reads text into the field that k describes.
func (k *Key) parse(text string, into reflect.Value) error {
	switch into.Interface().(type) {
	case string:
		return k.parseWord(text, into)
	case bool:
		b, err := strconv.ParseBool(text)
		if err != nil {
			return fmt.Errorf("%q is neither true nor false", text)
		}
		into.SetBool(b)
		return nil
	// The only floating-point setting is a fraction, tracing.sample, so its bounds are fixed here.
	case float64:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil || !(f >= 0 && f <= 1) { // written so that NaN fails too
			return fmt.Errorf("%q is not a number from 0 to 1, expected one such as 0.01", text)
		}
		into.SetFloat(f)
		return nil
	}
	n, err := k.number(text)
	if err != nil {
		return err
	}
	if err := k.within(n); err != nil {
		return err
	}
	into.SetInt(n)
	return nil
}

func (k *Key) parseWord(text string, into reflect.Value) error {
	if len(k.Enum) > 0 && !slices.Contains(k.Enum, text) {
		return fmt.Errorf("%q is not known%s (expected %s)", text, nearest.Hint(text, k.Enum), strings.Join(k.words(), ", "))
	}
	into.SetString(text)
	return nil
}

// words returns the values of k.Enum to show to a user. It omits the empty string, which Enum
// contains if the key may stay unset.
func (k *Key) words() []string {
	return slices.DeleteFunc(slices.Clone(k.Enum), func(w string) bool { return w == "" })
}

// number reads a number of the key's type: a count, a duration in nanoseconds, a size in bytes.
func (k *Key) number(text string) (int64, error) {
	switch k.Type {
	case Duration:
		d, err := duration.Parse(text)
		return int64(d), err
	case Bytes:
		s, err := parseSize(text)
		return int64(s), err
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not an integer", text)
	}
	return n, nil
}

// within checks the bounds of a number.
func (k *Key) within(n int64) error {
	if least, ok := k.bound(k.Min); ok && n < least {
		return fmt.Errorf("%s is too small, expected %s", k.show(n), k.span())
	}
	if most, ok := k.bound(k.Max); ok && n > most {
		return fmt.Errorf("%s is too large, expected %s", k.show(n), k.span())
	}
	return nil
}

// bound parses k.Min or k.Max. It returns false if the key has no such bound.
func (k *Key) bound(text string) (int64, bool) {
	if text == "" {
		return 0, false
	}
	n, err := k.number(text)
	return n, err == nil
}

func (k *Key) span() string {
	if k.Max == "" {
		return "at least " + k.Min
	}
	return k.Min + " to " + k.Max
}

func (k *Key) show(n int64) string {
	switch k.Type {
	case Duration:
		return duration.Format(time.Duration(n))
	case Bytes:
		return Size(n).String()
	}
	return fmt.Sprint(n)
}

var errList = errors.New("is empty, expected at least one entry")

// parseList reads the entries of a list.
func (k *Key) parseList(entries []string, into reflect.Value) error {
	list := []string{}
	for _, e := range entries {
		e = strings.TrimSpace(e)
		if e != "" {
			list = append(list, e)
		}
	}
	// A list with a default, such as kafka.brokers, must not be emptied. Other lists are optional.
	if len(list) == 0 && k.Default != "" {
		return errList
	}
	into.Set(reflect.ValueOf(list))
	return nil
}
