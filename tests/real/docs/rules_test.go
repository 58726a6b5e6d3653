package docs

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const rulesIntroduction = `# Optimizer rules

´weir plan´ and the last lines of ´EXPLAIN´ name each rule that applies to a job.
[The optimizer](optimizer.md) has the settings, and the effects that you may notice.

| Rule | What it does |
|---|---|
`

// ruleExample finds the name of each rule in the compiler's comments. TestEachRuleHasAnExample
// fails if a rule has no such comment.
var ruleExample = regexp.MustCompile(`(?m)^// Example of (\w+):$`)

// ruleEffects has one sentence for each rule.
var ruleEffects = map[string]string{
	"best_before_join": "With ´prune_state´, a join of bids with the ´MAX(price)´ of their window does not store a bid " +
		"that an earlier one beats",
	"compare_in_join": "For ´WHERE n = (SELECT MAX ...)´ and similar comparisons, a new value revises only the rows " +
		"whose result it changes",
	"dimensions_first": "[Joins the tables](optimizer.md#joins-by-primary-keys) that a large table refers to with each " +
		"other first, if only aggregates or rankings read the result",
	"filter_before_join": "With ´prune_state´, a join [does not store the rows](optimizer.md#pruning-stored-records) " +
		"that a condition of its own ´SELECT´ rules out",
	"filter_fact": "Tests a condition on one table [before its joins](optimizer.md#joins-by-primary-keys) by " +
		"primary keys, if only aggregates or rankings read the result",
	"filter_in_join": "An inner join of two tables forms only [the pairs that pass ´WHERE´]" +
		"(optimizer.md#conditions-behind-a-join)",
	"fold_before_sets": "With aligned checkpoints, a window adds up each batch of rows before ´ROLLUP´, ´CUBE´ or " +
		"´GROUPING SETS´ copies them, unless it has ´DISTINCT´, lists, percentiles, or first and last values",
	"index_join": "A regular join or a broadcast finds the rows that can match through an index in memory, as for " +
		"´ip BETWEEN first_ip AND last_ip´",
	"key_lookup": "A [lookup by other columns](joins.md#lookups-by-another-column) than the primary key stores its " +
		"table under those columns, in place of a broadcast",
	"narrow_join": "A join of tables in a view [stores only the columns](optimizer.md#views-that-join-tables) that " +
		"the queries use",
	"order_lookup": "A lookup copies its table, so that the records of each Kafka key " +
		"[keep their order](joins.md#lookups-that-keep-the-order)",
	"own_key": "A join [trusts the primary key](optimizer.md#joins-with-change-events) of a table with change events, " +
		"and saves a second copy of it",
	"prune_before_join": "With ´prune_state´, a join does not store a column that it selects and that no later step uses",
	"prune_exchange": "With aligned checkpoints, a step sends on only the fields that the next one reads, which " +
		"restricts no edit",
	"prune_ranked": "With aligned checkpoints, a top-N sends on only the columns that later steps read",
	"prune_state": "With the setting of that name, joins and sorting steps " +
		"[store only the fields that the job reads](optimizer.md#pruning-stored-records)",
	"prune_table": "With ´prune_tables´, a table " +
		"[stores only the columns that the job reads](optimizer.md#pruning-stored-records)",
	"prune_unnest": "With aligned checkpoints, ´UNNEST´ repeats only those members of a nested column that later steps " +
		"read, unless a step may store the rows or write them as dead letters",
	"reorder_joins": "[Moves a table](optimizer.md#the-order-of-comma-joins) in ´FROM a, b, c´, so that each join has " +
		"an equality",
	"share_equal": "Runs a window, a deduplication or a join of streams once, if one query has it twice",
	"skip_sort":   "A step does not sort its input by time if that input is in order already",
	"star_join": "A table that is joined with others by their primary keys " +
		"[stores its rows only with the results](optimizer.md#wide-tables)",
}

func TestRuleReference(t *testing.T) {
	rules := optimizerRules(t)
	if described := slices.Sorted(maps.Keys(ruleEffects)); !slices.Equal(rules, described) {
		t.Fatalf("the compiler has the rules\n%v, but ruleEffects describes\n%v", rules, described)
	}

	var text strings.Builder
	text.WriteString(rulesIntroduction)
	for _, rule := range rules {
		fmt.Fprintf(&text, "| ´%s´ | %s |\n", rule, ruleEffects[rule])
	}
	checkGenerated(t, "docs/reference/optimizer-rules.md", strings.ReplaceAll(text.String(), "´", "`"))
}

// optimizerRules returns the sorted names of the compiler's rules.
func optimizerRules(t *testing.T) (rules []string) {
	t.Helper()
	for name, text := range sources(t, ".go") {
		if !strings.HasPrefix(name, "topology/internal/compile/") {
			continue
		}
		for _, m := range ruleExample.FindAllStringSubmatch(text, -1) {
			rules = append(rules, m[1])
		}
	}
	slices.Sort(rules)
	return slices.Compact(rules)
}
