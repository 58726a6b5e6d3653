package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

// This file builds and prints the reports of weir checkpoint list and weir checkpoint inspect. The
// functions whose names end in Rows return a table for render.Table, with the headings in the first
// row. weir savepoint inspect uses some of them too.

// checkpointLine is one manifest in the output of weir checkpoint list. Run names the attempt and
// the process that wrote the manifest, and Manifest is its location in the store. Files counts the
// files that the manifest refers to, and Bytes is their size plus that of the state stored inline
// in the manifest. Partitions counts the input partitions that have a stored offset.
type checkpointLine struct {
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Run        string              `json:"run"`
	Manifest   string              `json:"manifest"`
	// Damaged says why the manifest cannot be used; the rest is empty then.
	Damaged    string         `json:"damaged,omitempty"`
	Attempt    record.Attempt `json:"attempt,omitempty"`
	Created    time.Time      `json:"created,omitzero"`
	Files      int            `json:"files"`
	Bytes      int64          `json:"bytes"`
	Partitions int            `json:"partitions"`
}

// listCheckpoints reads every manifest. One that is damaged is part of the list.
func listCheckpoints(ctx context.Context, catalog *checkpoint.Catalog) ([]checkpointLine, error) {
	refs, err := catalog.List(ctx)
	list := make([]checkpointLine, 0, len(refs))
	for _, r := range refs {
		line := checkpointLine{Checkpoint: r.Checkpoint, Run: r.Run, Manifest: r.Location}
		m, err := catalog.Read(ctx, r.Location, "")
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, checkpoint.ErrNotFound): // the job has deleted it since the listing
			continue
		case err != nil:
			line.Damaged = err.Error()
		default:
			line.Attempt, line.Created, line.Partitions = m.Attempt, m.Created, len(m.Positions)
			line.Files, line.Bytes = handleTotals(m)
		}
		list = append(list, line)
	}
	return list, err
}

// handleTotals returns the number of files that a manifest refers to, and their size plus that of the
// state stored inline in the manifest.
func handleTotals(m *checkpoint.Manifest) (files int, bytes int64) {
	for _, b := range m.Blobs() {
		files++
		bytes += b.Size
	}
	for _, s := range m.States {
		bytes += int64(len(s.Inline))
	}
	return files, bytes
}

func writeCheckpoints(w io.Writer, list []checkpointLine) error {
	rows := [][]string{{"CHECKPOINT", "ATTEMPT", "CREATED", "PARTITIONS", "FILES", "STATE", "MANIFEST"}}
	for _, l := range list {
		if l.Damaged != "" {
			rows = append(rows, []string{fmt.Sprint(l.Checkpoint), "", "", "", "", "DAMAGED", l.Manifest})
			continue
		}
		rows = append(rows, []string{fmt.Sprint(l.Checkpoint), fmt.Sprint(l.Attempt), l.Created.Local().Format(time.DateTime),
			fmt.Sprint(l.Partitions), fmt.Sprint(l.Files), render.Size(l.Bytes), l.Manifest})
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	return writeDamage(w, list)
}

// writeDamage says below the table why manifests cannot be used.
func writeDamage(w io.Writer, list []checkpointLine) error {
	for _, l := range list {
		if l.Damaged == "" {
			continue
		}
		if _, err := fmt.Fprintln(w, l.Damaged); err != nil {
			return err
		}
	}
	return nil
}

// inspection is a manifest and what was found when its files were read. Manifest is the location in
// the store. Checkpoint is the content, or nil if the manifest cannot be read.
type inspection struct {
	Manifest   string               `json:"location"`
	Checkpoint *checkpoint.Manifest `json:"manifest,omitempty"`
	Files      int                  `json:"files"`
	Bytes      int64                `json:"bytes"`
	// Faults are what is missing or damaged; with none, the checkpoint is whole.
	Faults []string `json:"faults"`
}

// inspectCheckpoint reads a manifest and verifies its files. Damage is reported in Faults, and not
// as an error. A running job may delete an old checkpoint during the inspection, which looks like
// damage. So the result is an error if the store has stopped listing the manifest.
func inspectCheckpoint(ctx context.Context, catalog *checkpoint.Catalog, ref checkpoint.Ref) (inspection, error) {
	i := inspection{Manifest: ref.Location, Faults: []string{}}
	m, err := catalog.Read(ctx, ref.Location, "")
	if err == nil {
		i.Checkpoint = m
		i.Files, i.Bytes = handleTotals(m)
		err = catalog.Verify(ctx, m)
	}
	if ctx.Err() != nil {
		return i, ctx.Err()
	}
	if err == nil {
		return i, nil
	}
	i.Faults = strings.Split(err.Error(), "\n") // one line for each file
	refs, err := catalog.List(ctx)
	if err == nil && !slices.Contains(refs, ref) {
		err = fmt.Errorf("checkpoint %d is not there any more: the job has collected it while it was read; "+
			"inspect a newer one", ref.Checkpoint)
	}
	return i, err
}

func writeInspections(w io.Writer, list []inspection) error {
	var b strings.Builder
	for n, i := range list {
		if n > 0 {
			b.WriteString("\n")
		}
		if err := writeInspection(&b, i); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// writeInspection describes one manifest for people: a header, its tables, and whether it is
// damaged. An unreadable manifest has only its location and the damage.
func writeInspection(b *strings.Builder, i inspection) error {
	fmt.Fprintf(b, "manifest     %s\n", i.Manifest)
	if m := i.Checkpoint; m != nil {
		fmt.Fprintf(b, "checkpoint   %d of job %s, attempt %d, after checkpoint %d\n",
			m.Checkpoint, m.Job, m.Attempt, m.Parent)
		fmt.Fprintf(b, "created      %s\n", m.Created.Local().Format(time.RFC3339))
		if !m.Transaction.IsZero() {
			fmt.Fprintf(b, "transaction  %s\n", m.Transaction)
		}
		for _, rows := range [][][]string{positionRows(m), seekRows([]byte(m.Plan)), handleRows(m), inFlightRows(m)} {
			if len(rows) > 1 {
				b.WriteString("\n")
			}
			if err := render.Table(b, rows); err != nil {
				return err
			}
		}
	}
	b.WriteString("\n")
	for _, f := range i.Faults {
		fmt.Fprintf(b, "DAMAGED: %s\n", f)
	}
	if len(i.Faults) == 0 {
		fmt.Fprintf(b, "whole: %d files, %s, every digest as written\n", i.Files, render.Size(i.Bytes))
	}
	return nil
}

// positionRows returns the table of the offsets at which the sources resume. It has the columns of
// clockCells only if a source has event time or is a table.
func positionRows(m *checkpoint.Manifest) [][]string {
	rows := [][]string{{"SOURCE", "TOPIC", "PARTITION", "OFFSET", "LEADER EPOCH", "TOPIC ID"}}
	positions := slices.SortedFunc(slices.Values(m.Positions), func(a, b record.Position) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Partition, b.Partition))
	})
	clocks := slices.ContainsFunc(positions, func(p record.Position) bool { return p.Clock.Timed || p.Clock.Measured })
	if clocks {
		rows[0] = append(rows[0], "WATERMARK", "GREATEST TIME", "TABLE")
	}
	for _, p := range positions {
		row := []string{
			p.Source, p.Topic, fmt.Sprint(p.Partition), fmt.Sprint(p.Offset), fmt.Sprint(p.LeaderEpoch), p.TopicID.String(),
		}
		if clocks {
			row = append(row, clockCells(p)...)
		}
		rows = append(rows, row)
	}
	return rows
}

// seekRows returns the table of the values of weir run --seek that the job has applied. They are
// stored in the plan of a manifest or a savepoint.
func seekRows(plan []byte) [][]string {
	// Another version of Weir may store seeks in a form that this one cannot decode. The error is
	// ignored, so that the other tables are still shown.
	seeks, _ := checkpoint.SeeksIn(plan)
	rows := [][]string{{"SEEK", "APPLIED", "OFFSETS SKIPPED", "OFFSETS REPEATED", "PARTITIONS REPLACED"}}
	for _, s := range seeks {
		rows = append(rows, []string{
			s.Request, s.Applied.Local().Format(time.RFC3339), fmt.Sprint(s.Skipped), fmt.Sprint(s.Repeated),
			fmt.Sprint(s.Replaced),
		})
	}
	return rows
}

// clockCells returns the watermark of a position, its greatest event time, and, if its source is a
// table, whether the partition is loaded. It is loaded once the job has read up to InitialEnd, the
// end offset at the first start. Measured is true if that offset is known.
func clockCells(p record.Position) []string {
	cells := []string{"-", "-", "-"}
	if p.Clock.Timed {
		cells[0], cells[1] =
			jobstatus.WatermarkOf(p.Clock.Watermark).String(), jobstatus.WatermarkOf(p.Clock.Greatest).String()
	}
	if p.Clock.Measured && max(p.Offset, 0) < p.Clock.InitialEnd {
		cells[2] = fmt.Sprintf("loading up to offset %d", p.Clock.InitialEnd)
	} else if p.Clock.Measured {
		cells[2] = "loaded"
	}
	return cells
}

// inFlightRows returns the table of a checkpoint's in-flight records.
func inFlightRows(m *checkpoint.Manifest) [][]string {
	rows := [][]string{{"IN FLIGHT TO", "FROM SUBTASK", "TO SUBTASK", "RECORDS"}}
	for _, s := range m.InFlight {
		for _, c := range s.Channels {
			rows = append(rows, []string{
				strings.Join(c.Into, ", "), fmt.Sprint(c.From), fmt.Sprint(c.To), humanize.Comma(int64(c.Records)),
			})
		}
	}
	return rows
}

// handleRows returns the table of a checkpoint's keyed state, with one row for each
// record.StateHandle, which locates the state of one operator in one subtask.
func handleRows(m *checkpoint.Manifest) [][]string {
	rows := [][]string{{"STATE OF", "SUBTASK", "BACK END", "KEY GROUPS", "FILES", "BYTES"}}
	for _, s := range m.States {
		bytes := statestore.FileBytes(s) + int64(len(s.Inline))
		rows = append(rows, []string{s.Operator, fmt.Sprint(s.Subtask), fmt.Sprintf("%s/%d", s.Backend, s.Format),
			fmt.Sprint(len(s.KeyGroups)), fmt.Sprint(len(s.Blobs)), humanize.Comma(bytes)})
	}
	return rows
}
