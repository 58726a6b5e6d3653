package sqleval

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"unicode/utf8"

	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file has the basic SQL functions of strings. Lengths and positions count code points.

var texts = map[string]builder{
	"CONCAT":    plain(func(v []row.Value) (row.Value, error) { return join(row.OfString(""), v) }),
	"CONCAT_WS": withNulls(func(v []row.Value) (row.Value, error) { return join(v[0], v[1:]) }),

	"CHAR_LENGTH": plain(func(v []row.Value) (row.Value, error) { return row.OfInt(length(v[0].Text())), nil }),

	"UPPER": ofText(bytes.ToUpper), "LOWER": ofText(bytes.ToLower),
	"MD5": overData(ofText(md5Digits)), "SHA256": shared("sha256"),
	"TRIM": trim(bytes.Trim), "LTRIM": trim(bytes.TrimLeft), "RTRIM": trim(bytes.TrimRight),
	"SUBSTRING": plain(substring), "LEFT": plain(left), "RIGHT": plain(right), "LPAD": pad(true), "RPAD": pad(false),
	"REPLACE": plain(replace), "POSITION": plain(position), "SPLIT_INDEX": plain(splitIndex),
	"LIKE": like, "ILIKE": like, "SIMILAR TO": similar,
}

var errTooLong = errors.New("the string would be longer than 16MiB")

func length(text []byte) int64 { return int64(utf8.RuneCount(text)) }

// cut splits text after n code points. before is empty if n is not positive, and after is empty if
// text has at most n code points.
func cut(text []byte, n int64) (before, after []byte) {
	at := 0
	for ; n > 0 && at < len(text); n-- {
		_, size := utf8.DecodeRune(text[at:])
		at += size
	}
	return text[:at], text[at:]
}

func ofText(f func([]byte) []byte) builder {
	return plain(func(v []row.Value) (row.Value, error) { return row.OfText(f(v[0].Text())), nil })
}

func md5Digits(text []byte) []byte {
	sum := md5.Sum(text)
	return hex.AppendEncode(nil, sum[:])
}

// join concatenates the parts that are not null, with separator between them.
func join(separator row.Value, parts []row.Value) (row.Value, error) {
	if separator.IsNull() {
		return null, nil
	}
	size := 0
	for _, part := range parts {
		size += len(separator.Text()) + len(part.Text())
	}

	var between []byte
	joined := make([]byte, 0, min(size, function.MaxResult))
	for _, part := range parts {
		if part.IsNull() {
			continue
		}
		joined, between = append(append(joined, between...), part.Text()...), separator.Text()
		if len(joined) > function.MaxResult {
			return null, errTooLong
		}
	}
	return row.OfText(joined), nil
}

// trim builds TRIM, LTRIM or RTRIM of (text, characters). Without the second argument, it removes
// spaces.
func trim(f func(text []byte, characters string) []byte) builder {
	return plain(func(v []row.Value) (row.Value, error) {
		characters := " "
		if len(v) > 1 {
			characters = string(v[1].Text())
		}
		return row.OfText(f(v[0].Text(), characters)), nil
	})
}

// substring is SUBSTRING(text, start, length), whose length is optional. Positions count from 1,
// and 0 means 1 too. A negative start counts from the end, and a negative length gives null.
func substring(v []row.Value) (row.Value, error) {
	text, skip := v[0].Text(), max(v[1].Int(), 1)-1
	if v[1].Int() < 0 {
		skip = length(text) + v[1].Int()
		if skip < 0 {
			text = nil
		}
	}
	_, text = cut(text, skip)
	if len(v) > 2 {
		if v[2].Int() < 0 {
			return null, nil
		}
		text, _ = cut(text, v[2].Int())
	}
	return row.OfText(text), nil
}

// left is LEFT(text, n), the first n characters.
func left(v []row.Value) (row.Value, error) {
	text, _ := cut(v[0].Text(), v[1].Int())
	return row.OfText(text), nil
}

// right is RIGHT(text, n), the last n characters.
func right(v []row.Value) (row.Value, error) {
	_, text := cut(v[0].Text(), length(v[0].Text())-max(v[1].Int(), 0))
	return row.OfText(text), nil
}

// pad builds LPAD or RPAD of (text, length, filler). A text above that length loses its end. A
// negative length or an empty filler gives null.
func pad(atStart bool) builder {
	return plain(func(v []row.Value) (row.Value, error) {
		wanted, filler := v[1].Int(), v[2].Text()
		missing := wanted - length(v[0].Text())
		switch {
		case wanted < 0, len(filler) == 0:
			return null, nil
		case wanted > function.MaxResult:
			return null, errTooLong
		case missing <= 0:
			return left(v)
		}
		filling, _ := cut(bytes.Repeat(filler, int(missing/length(filler))+1), missing)
		if atStart {
			return join(row.OfString(""), []row.Value{row.OfText(filling), v[0]})
		}
		return join(row.OfString(""), []row.Value{v[0], row.OfText(filling)})
	})
}

// replace is REPLACE(text, old, new). It checks the size of the result before building it.
func replace(v []row.Value) (row.Value, error) {
	text, old, with := v[0].Text(), v[1].Text(), v[2].Text()
	if len(text)+bytes.Count(text, old)*(len(with)-len(old)) > function.MaxResult {
		return null, errTooLong
	}
	return row.OfText(bytes.ReplaceAll(text, old, with)), nil
}

// position is POSITION(part IN text).
func position(v []row.Value) (row.Value, error) {
	if before, _, found := bytes.Cut(v[1].Text(), v[0].Text()); found {
		return row.OfInt(length(before) + 1), nil
	}
	return zero, nil
}

// splitIndex is SPLIT_INDEX(text, separator, index). The index counts from 0. An empty separator
// stands for a space, and a missing part gives null.
func splitIndex(v []row.Value) (row.Value, error) {
	separator := v[1].Text()
	if len(separator) == 0 {
		separator = []byte(" ")
	}
	var i int64
	for part := range bytes.SplitSeq(v[0].Text(), separator) {
		if i == v[2].Int() && len(v[0].Text()) > 0 { // an empty string has no parts
			return row.OfText(part), nil
		}
		i++
	}
	return null, nil
}
