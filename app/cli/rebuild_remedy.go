package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/weirstream/weir/app/tablecheck"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file describes the alternatives that weir rebuild and weir rollback offer if they would lose
// data. A remedy is a rebuild with other flags that corrects outputs which the requested command
// leaves wrong. If Kafka has deleted old input, a remedy may have a horizon: the time before which
// it leaves the rows alone, because they may depend on that input.

// safeWays describes the alternatives to a rebuild that would lose history or be refused: a rebuild
// with other flags, such as from a savepoint, or an ordinary edit. r may be nil.
func (c *rebuildCommand) safeWays(r *upgrade.Rebuild) (ways []string) {
	if r == nil {
		return nil
	}
	ways = c.reloadWays(r)
	for i := range r.Remedies {
		ways = append(ways, c.describeRemedy(&r.Remedies[i]))
	}
	if r.CanEdit {
		how := "if the job is stopped, start it with " + c.file
		if r.JobRuns() {
			how = c.commandFor("upgrade")
		}
		ways = append(ways, "an ordinary edit keeps the job's state, and corrects no earlier result of a stream: "+how)
	}
	if r.Unchanged && r.KeepsAll() && len(tablecheck.Sinks(c.conf.Graph)) > 0 {
		ways = append(ways, "rows that differ between a database table and its topic need no input: "+
			c.commandFor("rebuild", tablesOnlyFlag))
	}
	if r.Unchecked != "" {
		ways = append(ways, describeUnchecked(r.Unchecked))
	}
	return ways
}

// withTableAdvice adds the ways out to the error of a replay whose table differs from the job's. It
// returns any other error, or nil, as it is.
func (c *rebuildCommand) withTableAdvice(r *upgrade.Rebuild, err error) error {
	if r.DifferingTable == "" {
		return err
	}
	rewrite := "if the job's rows are right, you can also write them to the topic of " + r.DifferingTable +
		" again, with tombstones for the deleted keys"
	if r.Resumed || r.InJob != "" {
		rewrite += ", some of which the job's log names; then withdraw this rebuild with --cancel"
	}
	rewrite += "; run the same command again once the job has read those records"
	return withSafeWays(err, append(c.safeWays(r), rewrite)...)
}

// describeUnchecked says that the list of alternatives may be incomplete, because the search for
// one has failed. cause is the error message of that search.
func describeUnchecked(cause string) string {
	return "there may be a way without a loss, but its check has failed (" + cause +
		"); fix that cause, and run the same command again before you accept a loss"
}

// withSafeWays adds a line for each alternative to the message of a refusal. The function report
// prints the option that overrides the refusal after these lines, so the user sees the alternatives
// first.
func withSafeWays(refusal error, ways ...string) error {
	for _, way := range ways {
		refusal = fmt.Errorf("%w\nweir: %s", refusal, way)
	}
	return refusal
}

// describeRemedy says what a remedy corrects, and ends with its command.
func (r *rollCommand) describeRemedy(remedy *upgrade.Remedy) string {
	var words []string
	for _, flag := range [][2]string{
		{"--from", remedy.Savepoint}, {"--also", strings.Join(remedy.Also, ",")},
		{"--stored-rows", strings.Join(remedy.StoredRows, ",")},
	} {
		if flag[1] != "" {
			words = append(words, flag[0], flag[1])
		}
	}

	text := effectOf(remedy)
	if len(remedy.StoredRows) > 0 {
		text += ", with the job's own rows of " + strings.Join(remedy.StoredRows, " and ")
	}
	if len(remedy.Appended) > 0 {
		text += ", except for the records that are already appended to " + strings.Join(remedy.Appended, " and ")
	}
	if len(remedy.Consents) > 0 {
		text += ", and then asks for consent to " + strings.Join(remedy.Consents, " and ")
	}
	return text + ": " + r.commandFor("rebuild", words...)
}

// effectOf says which topics a remedy corrects, and from which time on.
func effectOf(remedy *upgrade.Remedy) string {
	topics := strings.Join(remedy.Topics, " and ")
	switch {
	case remedy.Savepoint != "":
		limit := "earlier results stay as they are"
		if remedy.BeforeEdit {
			limit = "before the query was edited"
		}
		return fmt.Sprintf("a savepoint can correct %s from %s on (%s)",
			topics, remedy.Taken.UTC().Format(time.RFC3339), limit)
	case remedy.Horizon.IsZero():
		return "a rebuild from the input topics can correct " + topics
	}
	return fmt.Sprintf("a rebuild from the remaining input can correct %s from %s on (earlier rows stay as they are)",
		topics, remedy.Horizon.Format(time.RFC3339))
}

// commandFor returns the command line of another weir command for the same job. The words in flags
// come first. The user's other flags follow if that command takes them. Left out are --file, --from,
// --savepoint, --also and --stored-rows, which the other command sets for itself, and --accept,
// whose consent was for another plan. The user's roll command, which follows "--" on the command
// line, is left out too, because its arguments may hold secrets.
func (r *rollCommand) commandFor(command string, flags ...string) string {
	words := append([]string{"weir", command, r.file}, flags...)
	other, _, _ := r.cmd.Root().Find([]string{command}) // it exists
	r.cmd.Flags().Visit(func(f *pflag.Flag) {
		isReplaced := slices.Contains([]string{"file", "from", "savepoint", "also", "stored-rows", "accept"}, f.Name)
		isReplaced = isReplaced || slices.Contains(flags, "--"+f.Name)
		// A repair of the tables alone takes no period.
		isReplaced = isReplaced || f.Name == "since" &&
			(slices.Contains(flags, tablesOnlyFlag) || r.cmd.Flags().Changed("tables-only"))
		if isReplaced || other.Flags().Lookup(f.Name) == nil {
			return
		}
		word := "--" + f.Name
		// A flag whose value is implied by its name, such as --yes, is written without the value.
		if list, isList := f.Value.(pflag.SliceValue); isList {
			word += "=" + strings.Join(list.GetSlice(), ",")
		} else if value := f.Value.String(); value != f.NoOptDefVal || value == "" {
			word += "=" + value
		}
		words = append(words, word)
	})
	return commandLine(words)
}
