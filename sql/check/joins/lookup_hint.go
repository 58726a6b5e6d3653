package joins

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// retryKeys are the options of the hint LOOKUP that ask for retries. It has either all or none of them.
var retryKeys = []string{"retry-predicate", "retry-strategy", "fixed-delay", "max-attempts"}

// hintedRetry returns the retries that a hint LOOKUP asks for in the lookup of table, or nil. The hint
// names the table by its alias, or else by its name.
func hintedRetry(b *clause.Builder, q clause.Context, table *clause.Input) *relation.Retry {
	for _, name := range []string{table.Alias, table.Table.Name} {
		for _, h := range clause.LookupHints(q.Hints) {
			if named, _ := hintOption(h, "table"); strings.EqualFold(named.Value, name) {
				b.JoinHints[h.Name.Pos] = true
				return retryOf(b, h)
			}
		}
	}
	return nil
}

func hintOption(h syntax.Hint, key string) (_ syntax.Option, given bool) {
	i := slices.IndexFunc(h.Args, func(o syntax.Option) bool { return o.Key == key })
	if i < 0 {
		return syntax.Option{Pos: h.Name.Pos, Key: key}, false
	}
	return h.Args[i], true
}

// retryOf checks the options of a hint LOOKUP. It returns nil if they ask for no retry, or have an error.
func retryOf(b *clause.Builder, h syntax.Hint) *relation.Retry {
	asks := false
	for _, o := range h.Args {
		if slices.Contains(retryKeys, o.Key) {
			asks = true
		} else if o.Key != "table" {
			b.Advise(o.Pos, connector.QuoteKey(o.Key)+" in the hint LOOKUP is ignored")
		}
	}
	if !asks {
		return nil
	}

	predicate, _ := hintOption(h, "retry-predicate")
	strategy, _ := hintOption(h, "retry-strategy")
	delay, hasDelay := hintOption(h, "fixed-delay")
	attempts, _ := hintOption(h, "max-attempts")
	times, err := strconv.Atoi(strings.TrimSpace(attempts.Value))
	if !strings.EqualFold(predicate.Value, "lookup_miss") || !strings.EqualFold(strategy.Value, "fixed_delay") ||
		!hasDelay || err != nil || times < 1 || times > math.MaxInt32 {
		b.Errorf(h.Name.Pos, "to retry a lookup, the hint needs 'retry-predicate'='lookup_miss', "+
			"'retry-strategy'='fixed_delay', a 'fixed-delay' such as '1s', and a positive number in 'max-attempts'")
		return nil
	}

	retry := &relation.Retry{After: connector.Duration(delay, b.Report), Times: times}
	if retry.After == connector.Forever { // the result for a duration of zero
		retry.After = "1ms"
	}
	return retry
}
