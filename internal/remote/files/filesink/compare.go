package filesink

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/remote/destination/readback"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// weir verify compares the files with the topic while the writers go on. Each commit tells which offsets
// its files have. So the comparison goes back through the log of each partition, as long as Kafka has
// those offsets and the sink has had its present layout. The rows of a file that no commit lists count
// too, because a reader would see them. Somebody may thus merge the files of a directory.

// maxListed limits the names in the store, which take about 150 bytes each.
const maxListed = 300_000

// comparison is one call of Sink.Compare.
type comparison struct {
	*readback.Comparison
	sink   *Sink
	topic  record.Position
	result *verification.Output
	// unlisted has the data files that no compared commit has listed so far.
	unlisted map[string]bool
	// from has the first compared offset of each partition.
	from []int64
	text []byte
}

var _ sqltable.Comparer = (*Sink)(nil)

// Compare implements sqltable.Comparer. It writes nothing to the store.
func (s *Sink) Compare(
	ctx context.Context, log sqltable.WholeLog, o sqltable.CompareOptions, result *verification.Output,
) (err error) {
	c := &comparison{sink: s, topic: o.Topic, result: result, unlisted: map[string]bool{}}
	if c.Comparison, err = readback.Open(ctx, log, o, result); err != nil {
		return err
	}
	defer c.Close()
	if s.scratch, err = s.NewScratch(); err != nil {
		return err
	}
	store, err := connectStore(s.Target, s.S3, s.Cloud)
	if err != nil {
		return err
	}
	s.store = store
	if err := s.loadPeriods(ctx, o.Topic.Topic); err != nil {
		return err
	}
	if err := c.AwaitDelivery(ctx, s.Target.RollEvery, c.cursors); err != nil {
		return err
	}

	// The listing comes first, so that each of the job's files in it belongs to a commit that is read.
	names, err := store.ListAll(ctx, maxListed)
	if err != nil {
		return err
	}
	c.noteListing(names)
	for partition := range int32(len(c.Spans)) {
		if err := c.addPartition(ctx, partition); err != nil {
			return err
		}
	}
	if err := c.addUnlisted(ctx, o.IgnoresForeign); err != nil {
		return err
	}

	err = c.Finish(ctx)
	if slices.ContainsFunc(names, c.isOfOtherTopic) {
		result.Doubt("another topic also has files in this directory", verification.Extra, verification.Repeated)
	}
	return err
}

func (c *comparison) logOf(partition int32) commitLog {
	return newLog(c.sink.store, c.topic.Topic, partition)
}

// latest returns the last commit of a partition, or nil if the present topic has none.
func (c *comparison) latest(ctx context.Context, partition int32) (*commit, error) {
	last, err := c.logOf(partition).latest(ctx)
	if last != nil && c.topic.TopicID.Replaces(last.TopicID) {
		return nil, errors.New("the topic was deleted and created again since the last files were written")
	}
	return last, err
}

func (c *comparison) cursors(ctx context.Context) ([]int64, error) {
	next := make([]int64, len(c.Spans))
	for partition := range int32(len(next)) {
		last, err := c.latest(ctx, partition)
		if err != nil {
			return nil, err
		}
		if last != nil {
			next[partition] = last.Offset
		}
	}
	return next, nil
}

func (c *comparison) noteListing(names []string) {
	if len(names) >= maxListed {
		c.result.Skip("the directory has more than %d files, so it was not searched for extra ones", maxListed)
		return
	}
	if !slices.Contains(names, idName) {
		c.result.Skip("%s lacks %s; run the command where that path is the job's directory", c.sink.Target.Path, idName)
	}
	for _, name := range names {
		if isData(name) {
			c.unlisted[name] = true
		}
	}
}

// isData reports whether a reader of a Hive-style table would read a file.
func isData(name string) bool {
	isHidden := func(part string) bool {
		return strings.HasPrefix(part, ".") || strings.HasPrefix(part, "_") && !strings.Contains(part, "=")
	}
	return !strings.HasSuffix(name, "/") && !slices.ContainsFunc(strings.Split(name, "/"), isHidden)
}

// isOfOtherTopic reports whether a file belongs to the log of another topic.
func (c *comparison) isOfOtherTopic(name string) bool {
	rest, isLog := strings.CutPrefix(name, logsDir+"/")
	dir, _, isBelow := strings.Cut(rest, "/commits/")
	return isLog && isBelow && dir[:max(strings.LastIndex(dir, "-"), 0)] != c.topic.Topic
}

// addPartition adds the files of a partition's last commits, and the records that they should have.
func (c *comparison) addPartition(ctx context.Context, partition int32) error {
	last, err := c.latest(ctx, partition)
	if last == nil || err != nil {
		c.from = append(c.from, 0)
		return err
	}
	oldest, cause := c.oldestOffset(partition)

	log, from := c.logOf(partition), last.Offset
	for at := last; at != nil && at.Offset > c.Since(partition); {
		var before *commit
		var start int64
		if at.Number > 1 {
			if before, err = log.read(ctx, at.Number-1); err != nil {
				return fmt.Errorf("the commit %s cannot be read: %w", log.commitName(at.Number-1), err)
			}
			start = before.Offset
		}
		if before != nil && at.TopicID.Replaces(before.TopicID) {
			return errors.New("the directory also has the files of a former topic with this name")
		}
		if start < oldest {
			c.result.Skip("%s, so the older files were not compared%s", cause, readback.SinceAdvice)
			break
		}
		if err := c.addCommit(ctx, log, at); err != nil {
			return err
		}
		from, at = start, before
	}
	c.from = append(c.from, from)
	return c.expect(ctx, partition, from, last.Offset)
}

// oldestOffset returns the first offset of a partition whose row can be computed, and the reason.
func (c *comparison) oldestOffset(partition int32) (offset int64, cause string) {
	offset, periods := c.Spans[partition].From, c.sink.periods
	if len(periods) > 1 && periods[len(periods)-2].next.Start(partition) > offset {
		return periods[len(periods)-2].next.Start(partition), "an edit has changed the columns or the directories"
	}
	return offset, "Kafka has deleted the first records of the topic"
}

// addCommit adds the rows in the files of a commit. A file may still be staged, or move meanwhile.
func (c *comparison) addCommit(ctx context.Context, log commitLog, of *commit) error {
	for _, f := range of.Files {
		delete(c.unlisted, f.Path)
		if !isData(f.Path) {
			continue
		}
		err := fs.ErrNotExist
		for _, name := range []string{f.Path, log.stagedName(of.Number, f.Token), f.Path} {
			if errors.Is(err, fs.ErrNotExist) {
				err = c.addFile(ctx, name, f.Path, c.AddRow)
			}
		}
		if err := unlessMissing(err); err != nil {
			return err
		}
	}
	return nil
}

// addUnlisted adds the files that no compared commit lists, except for those of earlier commits. A
// merged file can have the rows of such commits too.
func (c *comparison) addUnlisted(ctx context.Context, ignoresForeign bool) error {
	hasEarlier := slices.ContainsFunc(c.from, func(offset int64) bool { return offset > 0 })
	for name := range c.unlisted {
		partition, offset, isOwn := parseName(path.Base(name))
		if isOwn && partition < len(c.from) && offset < c.from[partition] {
			continue
		}
		if isOwn && partition >= len(c.from) { // the topic has gained a partition meanwhile
			continue
		}

		add := c.AddRow
		if !isOwn && hasEarlier {
			add = c.AddSpareRow
			if !ignoresForeign {
				c.result.Skip("another program has written or merged files, whose extra rows cannot be told from old ones")
			}
		}
		if err := unlessMissing(c.addFile(ctx, name, name, add)); err != nil {
			return err
		}
	}
	return nil
}

// parseName returns the partition and the first offset in the name that stage has given to a file.
func parseName(name string) (partition int, offset int64, isOwn bool) {
	parts := strings.Split(name, "-")
	if len(parts) != 4 || parts[0] != "part" {
		return 0, 0, false
	}
	partition, badPartition := strconv.Atoi(parts[1])
	offset, badOffset := strconv.ParseInt(parts[2], 10, 64)
	return partition, offset, badPartition == nil && badOffset == nil
}
