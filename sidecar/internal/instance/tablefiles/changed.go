package tablefiles

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/topology"
)

// FirstChanged returns a source whose file cannot be read or differs from its stored copy, or "".
func FirstChanged(ctx context.Context, files []*topology.FileSource, copies []checkpoint.TableFile) string {
	for _, f := range files {
		_, content, err := read(ctx, f, false)
		sum := digest.Of(content)
		same := func(t checkpoint.TableFile) bool { return t.Source == f.Name && t.Blob.Digest == sum }
		if err != nil || !slices.ContainsFunc(copies, same) {
			return f.Name
		}
	}
	return ""
}
