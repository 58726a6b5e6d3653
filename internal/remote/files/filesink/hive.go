package filesink

import (
	"bytes"
	"fmt"
	"unicode/utf8"
)

// With partition_by, files go into directories in the style of Hive, such as day=2026-01-31/. This
// file makes a safe directory name from a value.

const (
	// nullValue is Hive's name for a partition value that is null or empty.
	nullValue = "__HIVE_DEFAULT_PARTITION__"
	// maxLevelBytes limits one level of the path, NAME=VALUE, to the longest name that file systems
	// take. maxDirBytes limits all levels together. It leaves room for the prefix and the file's
	// name in the 1,024 bytes of an S3 key.
	maxLevelBytes, maxDirBytes = 255, 700
)

// appendLevel appends NAME=VALUE/ to a directory. It percent-encodes every byte of the value that
// could mean something in a path, a URL or a glob.
func appendLevel(dir []byte, name string, value []byte) ([]byte, error) {
	if !utf8.Valid(value) { // pyarrow would refuse all directories
		return nil, fmt.Errorf("partition_by.%s: the value is not UTF-8; encode it as text in the expression", name)
	}
	out := append(append(dir, name...), '=')
	if len(value) == 0 {
		out = append(out, nullValue...)
	}
	// Programs that read the files take nullValue and "null" for a null. If the value really is one
	// of those strings, its first byte is percent-encoded, so that it is read back as a string.
	readAsNull := string(value) == nullValue || bytes.EqualFold(value, []byte("null"))
	for i, c := range value[:min(len(value), maxLevelBytes)] {
		if isPlain(c) && (i > 0 || !readAsNull) {
			out = append(out, c)
		} else {
			out = fmt.Appendf(out, "%%%02X", c)
		}
	}
	if len(out)-len(dir) > maxLevelBytes || len(out) > maxDirBytes {
		return nil, fmt.Errorf("partition_by.%s: the directory's name has more than %d bytes, or its path more than %d; "+
			"shorten the value in the expression", name, maxLevelBytes, maxDirBytes)
	}
	return append(out, '/'), nil
}

func isPlain(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.'
}
