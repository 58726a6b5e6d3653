package table

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"strconv"
	"strings"
)

// The names of files follow those of Java's library, on which some stores insist. The UUID in a
// name has 48 bits that mark the table and the sink, the number of the commit, and 48 random bits.

// ListPrefix begins the name of each manifest list.
const ListPrefix = "snap-"

// ParquetSuffix ends the name of each Parquet file that the sink writes. A file of the sink without
// the counter is from a release that has put ranges of UUIDs into its footer.
const ParquetSuffix = "-00001.parquet"

// Mark begins the UUID in the name of each file of the sink.
func (t *Table) Mark() string {
	sum := sha256.Sum256([]byte(t.UUID + " " + t.Topic))
	return hex.EncodeToString(sum[:4]) + "-" + hex.EncodeToString(sum[4:6]) + "-"
}

// NumberIn returns the number of the commit for which the sink has written a file, or 0 if the file
// is not the sink's. mark is the result of Mark.
func NumberIn(location, mark string) int64 {
	_, rest, found := strings.Cut(path.Base(location), mark)
	if !found || len(rest) < len("0000-0000") {
		return 0
	}
	number, _ := strconv.ParseUint(rest[:4]+rest[5:9], 16, 32) // 0 after an error
	return int64(number)
}

// newUUID returns the UUID of a file for the next commit.
func (t *Table) newUUID() string {
	var random [6]byte
	_, _ = rand.Read(random[:]) // it never fails
	number := t.Progress.Number + 1
	return fmt.Sprintf("%s%04x-%04x-%x", t.Mark(), number>>16, number&0xffff, random)
}

func (t *Table) dir(property, name string) string {
	return strings.TrimRight(cmp.Or(t.Properties[property], strings.TrimRight(t.Location, "/")+"/"+name), "/")
}

// DataDir is the location of the directory with data and delete files.
func (t *Table) DataDir() string { return t.dir("write.data.path", "data") }

// MetadataDir is the location of the directory with manifests and their lists.
func (t *Table) MetadataDir() string { return t.dir("write.metadata.path", "metadata") }

// NewDataLocation returns the location for a data or delete file of the next commit.
func (t *Table) NewDataLocation(suffix string) string {
	return t.DataDir() + "/" + t.newUUID() + suffix
}

// NewRejectsLocation returns the location for the refused records of the next commit. Tools that
// remove orphaned files skip a directory whose name begins with an underscore.
func (t *Table) NewRejectsLocation() string {
	return strings.TrimRight(t.Location, "/") + "/_rejects/" + t.newUUID() + ".jsonl"
}
