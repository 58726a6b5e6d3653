package consumer

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/record"
)

// dropSkipped removes the records whose offsets Options.Skipped has named, and logs each. An
// administrator names them with --seek. records must be sorted by offset.
func (p *partition) dropSkipped(records []record.Record) []record.Record {
	for _, offset := range p.skipped {
		if len(records) == 0 || offset < records[0].Offset {
			continue
		}

		i, found := slices.BinarySearchFunc(records, offset, func(r record.Record, offset int64) int {
			return cmp.Compare(r.Offset, offset)
		})
		if found {
			records = slices.Delete(records, i, i+1)
			p.lane.consumer.opts.Logger.Warn("skipping a record because of --seek", "source", p.source, "topic", p.topic,
				"partition", p.at.Partition, "offset", offset)
		}
	}
	return records
}

// dropOmitted removes, in place, the records for which Options.Omits returns true. A job sets that
// option while it replays its input, to filter out dead letters that were written back to that input
// (redriven).
func (p *partition) dropOmitted(records []record.Record) []record.Record {
	omits := p.lane.consumer.opts.Omits
	if omits == nil {
		return records
	}

	kept := records[:0]
	for i := range records {
		if !omits(&records[i]) {
			kept = append(kept, records[i])
		}
	}
	clear(records[len(kept):])
	return kept
}
