package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
)

// This file has the flags of weir run that say from which state a job starts.

// stateFlags adds the flags that control a restore, and returns a function that checks them and
// copies them into the settings.
func stateFlags(cmd *cobra.Command) func(*sidecar.Settings) error {
	f := cmd.Flags()
	from := f.String("from-savepoint", "",
		"savepoint to resume from: its name, JOB/NAME, or the path of its directory. It is restored once; "+
			"a restart with the same options resumes from the latest checkpoint; also "+envref.FromSavepoint)
	claim := f.Bool("claim", false, "delete the savepoint when the first checkpoint after it is committed")
	replay := f.Int64("replay", 0,
		"resume from the savepoint although the job has committed later results, up to this checkpoint: "+
			"they are written again; also "+envref.Replay)
	spread := f.Bool("spread-keys", false,
		"with --from-savepoint, write to all partitions of grown output topics: keys move to other partitions")
	drop := f.StringSlice("drop-state", nil, "operators or views, as NAME@ID, whose state one edit may drop")
	same := f.StringSlice("same-keys", nil, "operators, as NAME@ID, whose edited key expression yields the same keys")
	nulls := f.StringSlice("accept-nulls", nil,
		"operators, as NAME@ID, whose stored rows may have null in a field that one edit reads")
	seeks := f.StringArray("seek", nil,
		"keep the state, and skip a record or move a source: SOURCE=skip:PARTITION:OFFSET, SOURCE=time:RFC3339 or "+
			"SOURCE=group:NAME. Each value applies once, so the flag may stay")
	return func(s *sidecar.Settings) error {
		err := errors.Join(
			flagFromVariable(f, "from-savepoint", envref.FromSavepoint), flagFromVariable(f, "replay", envref.Replay))
		if err != nil {
			return err
		}
		if err := sidecar.CheckSeeks(*seeks); err != nil {
			return usageError{err}
		}
		if *from == "" && (*claim || *replay != 0) {
			return usageError{errors.New("--claim and --replay say how to restore a savepoint: name it with --from-savepoint")}
		}
		if *from == "" && *spread {
			return usageError{errors.New("--spread-keys needs a savepoint: name it with --from-savepoint")}
		}
		s.Restore = sidecar.Restore{
			Savepoint: strings.TrimSuffix(*from, "/"), Claim: *claim, Replay: record.CheckpointID(*replay),
			DropState: *drop, SameKeys: *same,
			AcceptNulls: *nulls, SpreadKeys: *spread, Seek: *seeks,
		}
		return nil
	}
}

// flagFromVariable gives a flag that the command line lacks the value of a variable, if that is set.
func flagFromVariable(f *pflag.FlagSet, name, variable string) error {
	value := os.Getenv(variable)
	if value == "" || f.Changed(name) {
		return nil
	}
	if err := f.Set(name, value); err != nil {
		return usageError{fmt.Errorf("%s: %w", variable, err)}
	}
	return nil
}
