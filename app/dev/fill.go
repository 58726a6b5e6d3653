package dev

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// ReadFill returns the input of a source with a section "fill:". A job fills the topic of such a
// source itself, from constants, files or a database table; see package fill. The rows are all in
// partition 0, as in a job.
func ReadFill(ctx context.Context, rows *fill.Input, partitions int32) (*Input, error) {
	in, size := &Input{lines: make([][]int, partitions)}, 0
	for r, err := range rows.Read(ctx) {
		if err != nil {
			return nil, err
		}

		size += len(r.Key) + len(r.Value)
		if size > maxFile || len(in.records) == maxRecords {
			return nil, fmt.Errorf("%s has more than 1GiB or %d rows; give a sample with --input", rows, maxRecords)
		}
		in.records = append(in.records, embedded.Record{Key: r.Key, Value: r.Value})
		in.lines[0] = append(in.lines[0], r.Line)
		in.paths = append(in.paths, r.File)
	}
	return in, nil
}
