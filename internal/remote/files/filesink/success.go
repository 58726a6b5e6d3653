package filesink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/redact"
)

// With files.success, a directory gets an empty marker file some time after its data, which tells
// batch jobs that they may read it. That wait must outlast a restart, so each commit leaves a small
// reminder file for it in the store.

// remindersDir is a subdirectory of a partition's commit log. The 1 is the version of its format. It
// has a reminder for each data file whose directory still awaits its success file. A reminder is
// called MILLIS-TOKEN, after the time of the commit and the random ID of the data file. Its content
// is the path of that file's directory.
const remindersDir = "success-1"

// successFiles writes the files of files.success for the commits of one log.
type successFiles struct {
	sink *Sink
	log  commitLog
	// due and none let writeDue return without listing the reminders in the store. No reminder is due
	// before the time in due. none is true while the log is known to have no reminders.
	due  time.Time
	none bool
}

func (s *successFiles) dir() string { return path.Join(s.log.dir, remindersDir) }

// remember stores the reminders for a commit of the log. It must succeed before the next commit is
// created. After a crash, a writer publishes only the last commit again, so the missing reminders of
// an earlier one would never be stored.
func (s *successFiles) remember(ctx context.Context, c *commit) error {
	if s.sink.Target.SuccessFile == "" {
		return nil
	}

	s.none = false
	for _, f := range c.Files {
		if strings.HasPrefix(f.Path, rejectsDir) {
			continue
		}

		name := fmt.Sprintf("%s/%015d-%s", s.dir(), s.sink.now().UnixMilli(), f.Token)
		if err := s.create(ctx, name, path.Dir(f.Path)); err != nil {
			return err
		}
	}
	return nil
}

// writeDue writes the success files of up to listLimit reminders that are due. Call it only when
// all commits are published, or a success file could appear before its data. The reminders are listed
// in the order of their times, so writeDue stops at the first one that is not due.
func (s *successFiles) writeDue(ctx context.Context) error {
	now := s.sink.now()
	if s.sink.Target.SuccessFile == "" || s.none || now.Before(s.due) {
		return nil
	}

	names, err := s.log.store.List(ctx, s.dir(), listLimit)
	if err != nil {
		return err
	}
	for _, name := range names {
		digits, token, _ := strings.Cut(name, "-")
		millis, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || strings.Contains(token, ".") { // a crash has left a temporary file
			continue
		}

		s.due = time.UnixMilli(millis).Add(s.sink.Target.SuccessAfter)
		if now.Before(s.due) {
			return nil
		}
		if err := s.write(ctx, path.Join(s.dir(), name)); err != nil {
			return fmt.Errorf("writing a success file: %w", redact.Wrap(err)) // the path has values of records
		}
	}

	s.none = len(names) < listLimit
	return nil
}

// write replaces a reminder by its success file.
func (s *successFiles) write(ctx context.Context, reminder string) error {
	f, err := s.log.store.Open(ctx, reminder)
	if errors.Is(err, fs.ErrNotExist) { // the previous writer has just done it
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()

	dir, err := io.ReadAll(io.LimitReader(f, maxDirBytes))
	if err != nil {
		return err
	}
	if !fs.ValidPath(string(dir)) {
		return fmt.Errorf("%s is damaged; remove it", reminder)
	}

	if err := s.create(ctx, path.Join(string(dir), s.sink.Target.SuccessFile), ""); err != nil {
		return err
	}
	return s.log.store.Remove(ctx, reminder)
}

// create makes a file unless it exists.
func (s *successFiles) create(ctx context.Context, name, content string) error {
	err := s.log.store.Create(ctx, name, strings.NewReader(content), int64(len(content)))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}
