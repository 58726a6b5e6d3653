package snapfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
)

// FuzzPages compares the entries of pages with those that Read finds in a file with the same block.
func FuzzPages(f *testing.F) {
	f.Add([]byte("\x01t\x01\x01\x02kv\x01\x00d\x01\x01e"))
	f.Add([]byte("\x01t\x09"))
	f.Add([]byte("\x01t\x01\x05\x02k"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		const groups = 4
		var file bytes.Buffer
		_ = new(Writer).WriteFile(&file, groups, func(*Writer) error { return nil }) // a buffer does not fail
		block := binary.BigEndian.AppendUint32(nil, uint32(len(payload)))
		block = append(binary.BigEndian.AppendUint32(block, crc32.Checksum(payload, castagnoli)), payload...)
		stored := slices.Insert(file.Bytes(), fileHeader, slices.Concat(block, block)...)
		var want, got []string
		_ = Read(bytes.NewReader(stored), groups, func(e Entry) error { // the total is wrong, at least
			want = append(want, fmt.Sprintf("%q %d %q %q %t", e.Table, e.Group, e.Key, e.Value, e.Deleted))
			return nil
		})
		_ = ReadPages(bytes.NewReader(stored), groups, 16, func(at Place, p Page) (err error) {
			if again, err := CheckPage(stored[at.Offset:][:at.Size]); err != nil || !bytes.Equal(again, p) {
				t.Errorf("the page at %d differs from the file: %v", at.Offset, err)
			}
			got, err = appendEntries(got, p, groups)
			return err
		})
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if p, err := CheckPage(payload); err == nil {
			_, _ = appendEntries(nil, p, groups) // must not panic
		}
	})
}

func appendEntries(list []string, p Page, groups int) ([]string, error) {
	for start := 0; start < len(p); {
		b, err := p.Block(start, groups)
		for at := b.Start; err == nil && at < b.End; {
			var key, value []byte
			if key, value, at, err = p.Entry(&b, at); err == nil {
				list = append(list, fmt.Sprintf("%q %d %q %q %t", b.Table, b.Group, key, value, value == nil))
			}
		}
		if err != nil {
			return list, err
		}
		start = b.End
	}
	return list, nil
}
