package snapshots

import (
	"bytes"
	"flag"
	"io"
	"os"
	"reflect"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

const goldenFile = "testdata/snapshot-v1"

var update = flag.Bool("update", false, "write the golden file of a new version")

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type content struct {
	header Header
	rows   [][2]string
}

func (c content) write(to io.Writer) error {
	return Write(to, c.header, func(visit Visitor) error {
		for _, r := range c.rows {
			if err := visit([]byte(r[0]), []byte(r[1])); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *content) begin(h Header) error {
	c.header = h
	return nil
}

func (c *content) visit(key, row []byte) error {
	c.rows = append(c.rows, [2]string{string(key), string(row)})
	return nil
}

func parse(file []byte) (c content, err error) {
	err = Read(bytes.NewReader(file), c.begin, c.visit)
	return c, err
}

// sample has each type of value in each kind of key. A tombstone finds a stored row only if its key
// is still encoded in the same way.
func sample() (c content) {
	for _, column := range []viewdef.Column{
		{}, {Kind: viewdef.Text}, {Kind: viewdef.Number}, {Kind: viewdef.Bool}, {Kind: viewdef.Timestamp},
		{Type: "DATE"}, {Type: "TIME(3)"},
	} {
		key := []viewdef.Column{{Name: "k", Kind: column.Kind, Type: column.Type}}
		schema := query.NewSchema(&viewdef.View{Key: key, Columns: key})
		for _, value := range []string{
			`null`, `true`, `0`, `-12.50`, `1e200`, `"7"`, `"NaN"`, `"é\u0000"`, `[1, {"a":2}]`, `"2026-01-31"`, `"08:00:00"`,
			`"2026-01-31T08:00:00.5+01:00"`,
		} {
			row := `{"k":` + value + `}`
			c.rows = append(c.rows, [2]string{string(schema.Key.NewEncoder().Append(nil, []byte(row))), row})
		}
	}
	c.header = Header{
		Scope: Digest("scope", 1), Checkpoint: 7, Rows: int64(len(c.rows)), Ends: []int64{0, 900},
		Anchors: []Anchor{{}, {898, Digest("record")}}, LagMillis: 1000, LagSince: []int64{0, 5}, Times: Times{3, 4},
	}
	return c
}

func TestTheGoldenFileHasTodaysKeys(t *testing.T) {
	var written bytes.Buffer
	check(t, sample().write(&written))
	if *update {
		check(t, os.WriteFile(goldenFile, written.Bytes(), 0o644))
	}
	golden, err := os.ReadFile(goldenFile)
	check(t, err)
	for _, file := range [][]byte{golden, written.Bytes()} {
		if got, err := parse(file); err != nil || !reflect.DeepEqual(got, sample()) {
			t.Errorf("got %+v, %v; a change needs a new version", got, err)
		}
	}
}

func TestNoDamageGivesOtherRows(t *testing.T) {
	file, err := os.ReadFile(goldenFile)
	check(t, err)
	for i := range file {
		if _, err := parse(file[:i]); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", i, len(file))
		}
		damaged := bytes.Clone(file)
		damaged[i] ^= 1 << (i % 8)
		if got, err := parse(damaged); err == nil && !reflect.DeepEqual(got, sample()) {
			t.Errorf("a changed byte %d is accepted", i)
		}
	}
}

// FuzzRead compresses its input, so that it passes the checksum.
func FuzzRead(f *testing.F) {
	f.Add([]byte("\x0a{\"rows\":1}\x01k\x02{}"))
	f.Add([]byte("\x1b{\"ends\":[1],\"anchors\":[{}]}"))
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	check(f, err)
	f.Fuzz(func(t *testing.T, fields []byte) {
		first, err := parse(encoder.EncodeAll(fields, []byte(magic)))
		if err != nil {
			return
		}
		var written bytes.Buffer
		check(t, first.write(&written))
		if second, err := parse(written.Bytes()); err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%+v has become %+v, %v", first, second, err)
		}
	})
}
