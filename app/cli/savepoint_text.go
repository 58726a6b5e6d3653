package cli

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file builds and prints the reports of weir savepoint. A savepoint is manual if a user has
// made it, scheduled if the job makes it periodically (savepoints.every), and automatic if the job
// has made it by itself before an edit or a rebuild. An upgrade's savepoint is a kind of its own. An
// automatic savepoint only refers to a checkpoint at first, and gets files of its own when it is
// first used; see checkpoint.Automatic.

// savepointLine is one savepoint in a list. Taken is the time of its checkpoint, and Created is
// when the savepoint was made. Weir is the version that made it. Entries counts the key-value pairs
// of its state. Folder is its directory in the store, or "" if it has no files yet.
type savepointLine struct {
	Name string `json:"name"`
	// Scheduled is true if the retention of scheduled savepoints applies.
	Scheduled bool `json:"scheduled"`
	// Damaged says why the savepoint cannot be used; the rest is empty then.
	Damaged    string              `json:"damaged,omitempty"`
	Job        string              `json:"job,omitempty"`
	Checkpoint record.CheckpointID `json:"checkpoint,omitempty"`
	Taken      time.Time           `json:"taken,omitzero"`
	Created    time.Time           `json:"created,omitzero"`
	Weir       string              `json:"weir,omitempty"`
	Entries    int64               `json:"entries"`
	Files      int                 `json:"files"`
	Bytes      int64               `json:"bytes"`
	Folder     string              `json:"folder,omitempty"`
}

func (l savepointLine) kind() string {
	switch {
	case l.Scheduled:
		return "scheduled"
	case checkpoint.IsAutomatic(l.Name):
		return "automatic"
	case checkpoint.IsOfUpgrade(l.Name):
		return "upgrade"
	}
	return "manual"
}

// entries formats l.Entries. It returns "-" for an automatic savepoint that has no files yet,
// because its number of entries is unknown.
func (l savepointLine) entries() string {
	if l.Folder == "" {
		return "-"
	}
	return humanize.Comma(l.Entries)
}

func lineOf(s *checkpoint.Saved) savepointLine {
	l := savepointLine{
		Job: s.Job, Checkpoint: s.Checkpoint, Taken: s.Taken, Created: s.Created, Weir: s.Weir, Folder: s.Folder,
	}
	// Commands find a savepoint by the name of its directory. That differs from s.Name if somebody
	// has renamed the directory.
	l.Name = path.Base(s.Folder)
	l.Scheduled = checkpoint.IsScheduled(l.Name)
	for _, st := range s.States {
		l.Entries += st.Entries
	}
	l.Files, l.Bytes = s.Size()
	return l
}

// writeCreated prints the size of a new savepoint, and the command that resumes from it. job has
// the arguments that identify the job in that command: the pipeline file and the setting flags.
func writeCreated(w io.Writer, job []string, s *checkpoint.Saved) error {
	l := lineOf(s)
	_, err := fmt.Fprintf(w, "savepoint %s of checkpoint %d: %s entries, %s in %s\n\nTo resume from it: %s\n",
		s.Name, s.Checkpoint, humanize.Comma(l.Entries), render.Size(l.Bytes), s.Folder,
		commandLine(slices.Concat([]string{"weir", "run"}, job, []string{"--from-savepoint=" + s.Name})))
	return err
}

// writeSavepoints prints the table of weir savepoint list, and below it why any savepoints are
// damaged.
func writeSavepoints(w io.Writer, list []savepointLine) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "The store has no savepoint of this job.")
		return err
	}
	rows := [][]string{{"SAVEPOINT", "CHECKPOINT", "TAKEN", "ENTRIES", "FILES", "SIZE", "WEIR", "KIND"}}
	var damage []string
	for _, l := range list {
		if l.Damaged != "" {
			rows = append(rows, []string{l.Name, "DAMAGED", "", "", "", "", "", l.kind()})
			damage = append(damage, l.Damaged)
			continue
		}
		rows = append(rows, []string{l.Name, fmt.Sprint(l.Checkpoint), l.Taken.Local().Format(time.DateTime),
			l.entries(), fmt.Sprint(l.Files), render.Size(l.Bytes), l.Weir, l.kind()})
	}
	if err := render.Table(w, rows); err != nil {
		return err
	}
	for _, d := range damage {
		if _, err := fmt.Fprintln(w, d); err != nil {
			return err
		}
	}
	return nil
}

// savepointInspection is a savepoint and what was found when its files were read.
type savepointInspection struct {
	Savepoint *checkpoint.Savepoint `json:"savepoint"`
	Digest    string                `json:"blake3"`
	Folder    string                `json:"folder"`
	// Faults has a message for each missing or damaged file. It is empty if the savepoint is intact.
	Faults []string `json:"faults"`
}

// inspectSavepoint verifies the files of s. Damage is reported in Faults, so the only error is that
// of ctx.
func inspectSavepoint(ctx context.Context, s *checkpoint.Saved) (savepointInspection, error) {
	i := savepointInspection{Savepoint: s.Savepoint, Digest: s.Digest, Folder: s.Folder, Faults: []string{}}
	err := s.Verify(ctx)
	if ctx.Err() != nil {
		return i, ctx.Err()
	}
	if err != nil {
		i.Faults = strings.Split(err.Error(), "\n") // one line for each file
	}
	return i, nil
}

// writeSavepoint prints the report of weir savepoint inspect. It wraps parts of s in a Manifest, to
// reuse the tables of weir checkpoint inspect.
func writeSavepoint(w io.Writer, s *checkpoint.Saved, i savepointInspection) error {
	var b strings.Builder
	fmt.Fprintf(&b, "savepoint    %s, in %s\n", s.Name, s.Folder)
	fmt.Fprintf(&b, "checkpoint   %d of job %s, committed around %s\n",
		s.Checkpoint, s.Job, s.Taken.Local().Format(time.RFC3339))
	fmt.Fprintf(&b, "created      %s by weir %s\n", s.Created.Local().Format(time.RFC3339), s.Weir)
	fmt.Fprintf(&b, "blake3       %s\n", s.Digest)
	plan, err := topology.ParseBlueprint(s.Plan)
	if err != nil {
		return err
	}
	for _, rows := range [][][]string{
		positionRows(&checkpoint.Manifest{Positions: s.Positions}), seekRows(s.Plan), operatorRows(plan), savedRows(s),
		inFlightRows(&checkpoint.Manifest{InFlight: s.InFlight}),
	} {
		if len(rows) > 1 {
			b.WriteString("\n")
		}
		if err := render.Table(&b, rows); err != nil {
			return err
		}
	}
	b.WriteString("\n")
	for _, f := range i.Faults {
		fmt.Fprintf(&b, "DAMAGED: %s\n", f)
	}
	if files, bytes := s.Size(); len(i.Faults) == 0 {
		fmt.Fprintf(&b, "whole: %s, %s, every digest as written\n", render.Count(files, "file"), render.Size(bytes))
	}
	_, err = io.WriteString(w, b.String())
	return err
}

// operatorRows returns the table of the operators that the job had when the savepoint was taken.
func operatorRows(plan *topology.Blueprint) [][]string {
	rows := [][]string{{"OPERATOR", "FROM", "KEY", "DOES"}}
	for _, o := range plan.Operators {
		rows = append(rows, []string{o.Name, strings.Join(o.From, ", "), o.Key, o.Does})
	}
	return rows
}

// savedRows returns the table of the size of each operator's state.
func savedRows(s *checkpoint.Saved) [][]string {
	rows := [][]string{{"STATE OF", "ENTRIES", "FILES", "BYTES"}}
	for _, st := range s.States {
		bytes := int64(0)
		for _, b := range st.Files {
			bytes += b.Size
		}
		rows = append(rows, []string{
			st.Operator, humanize.Comma(st.Entries), fmt.Sprint(len(st.Files)), humanize.Comma(bytes),
		})
	}
	return rows
}
