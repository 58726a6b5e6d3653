package checkpoint

import (
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

// These are the first versions of the manifest and savepoint formats that can list a [TableFile].
// They are written only for a pipeline that has one.
const (
	TableFileManifestVersion  = 7
	TableFileSavepointVersion = 6
)

// TableFile belongs to a source that reads its table from a file instead of a topic. It names the
// copy of that file in the checkpoint store.
type TableFile struct {
	Source string `json:"source"`
	// Name is the last element of the file's path, and Modified is its modification time.
	Name     string      `json:"name"`
	Modified time.Time   `json:"modified"`
	Blob     record.Blob `json:"blob"`
}

func checkTableFiles(f *faults, files []TableFile) {
	seen := map[string]bool{}
	for _, t := range files {
		f.add(t.Source == "" || seen[t.Source], "table file of source %q: given twice, or not named", t.Source)
		f.add(!ValidName(t.Blob.Name) || t.Blob.Size < 1 || !digest.Valid(t.Blob.Digest),
			"file %q: bad name, size or digest", t.Blob.Name)
		seen[t.Source] = true
	}
}

func appendTableBlobs(blobs []record.Blob, files []TableFile) []record.Blob {
	for _, t := range files {
		blobs = append(blobs, t.Blob)
	}
	return blobs
}
