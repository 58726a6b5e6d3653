package backfill

import "bytes"

// A retired key is a key of a sink's topic that no row of its table can have. The table lists it among
// its own keys, as retiredPrefix, the name of the sink, a zero byte and the key of the topic. The prefix
// is not valid UTF-8, so no text and no JSON value begins with it.
const retiredPrefix = "\xff\x00retired\x00"

// AppendRetired appends the form in which a table lists a retired key of a sink.
func AppendRetired(dst []byte, sink string, key []byte) []byte {
	dst = append(dst, retiredPrefix...)
	dst = append(dst, sink...)
	dst = append(dst, 0)
	return append(dst, key...)
}

// CutRetired is the inverse of AppendRetired. ok is false for an ordinary key.
func CutRetired(listed []byte) (sink string, key []byte, ok bool) {
	rest, ok := bytes.CutPrefix(listed, []byte(retiredPrefix))
	if !ok {
		return "", nil, false
	}

	name, key, ok := bytes.Cut(rest, []byte{0})
	return string(name), key, ok
}
