package life

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// operation is one line of a life, such as "trim orders percent=30".
type operation struct {
	line, name string
	// topic and policy are the arguments TOPIC and POLICY, and words has the others without a number.
	topic, policy string
	words         []string
	numbers       map[string]int
}

const (
	// meanwhile are the requests that the services get during an operation, and their seed.
	meanwhile = " [count=] [seed=]"
	// rollOut can also kill an instance after the roll.
	rollOut = meanwhile + " [kill-after-ms=] [instance=]"
)

// usage has the arguments of each operation. Those in brackets are optional. TOPIC is an input,
// POLICY is compact or delete, and QUERY= is the name of a query with its limit.
var usage = withIncidents(map[string]string{
	"job": "QUERY= [instances=] [parallelism=] [batch=] [unaligned] [mini-batch] [managed] [request-bytes=]" +
		" [cache-mib=] [rows=]" + meanwhile,

	"trade":       "count= [seed=]",
	"burst":       "count= [seed=]",
	"transaction": "[abort]" + meanwhile,
	"pause":       "seconds=",
	"settle":      "",
	"verify":      rollOut,
	"read":        "[instance=]",
	"trim":        "TOPIC percent=",
	"policy":      "TOPIC POLICY",
	"churn":       "TOPIC rows= [seed=] [crash]",
	"grow":        "TOPIC rows= [seed=]",
	"shuffle":     "TOPIC [seed=]",
	"stop":        "TOPIC seconds= [compacted] [grown] [rows=] [crash] [restore]" + meanwhile,

	"kill":     "[instance=] [wipe]" + meanwhile,
	"isolate":  "[instance=]" + meanwhile,
	"slow":     "ms= [instance=]",
	"outage":   "[stop] [crash] [instance=]" + meanwhile,
	"shutdown": "ms=" + meanwhile,
	"latency":  "ms=",
	"refuse":   "seconds=" + meanwhile,
	"renew":    "",
	"throttle": "ms=",
	"rescale":  "parallelism=" + meanwhile,
	"roll":     rollOut,

	"edit":     "QUERY=" + rollOut,
	"move":     rollOut,
	"upgrade":  "QUERY=" + rollOut,
	"rebuild":  "[QUERY=] [back=] [since=] [in-job] [timing] [succeeds] [advised]" + rollOut,
	"rollback": "back= [timing] [succeeds] [advised]" + rollOut,
	"redrive":  "[succeeds]",

	"skip":        rollOut,
	"acknowledge": "",
})

// parse reads a life. # starts a comment.
func parse(text string) (all []operation, _ error) {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		o, err := parseOperation(fields)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		all = append(all, o)
	}
	return all, nil
}

func parseOperation(fields []string) (operation, error) {
	o := operation{line: strings.Join(fields, " "), name: fields[0], numbers: map[string]int{}}
	if _, known := usage[o.name]; !known {
		return o, fmt.Errorf("unknown operation %q; use one of %v", o.name, slices.Sorted(maps.Keys(usage)))
	}

	allowed := strings.Fields(usage[o.name])
	var given []string
	for _, field := range fields[1:] {
		kind, err := o.addArgument(field)
		if err != nil {
			return o, err
		}
		if !slices.Contains(allowed, kind) && !slices.Contains(allowed, "["+kind+"]") {
			return o, o.usageError("does not take " + field)
		}
		given = append(given, kind)
	}
	for _, kind := range allowed {
		if !strings.HasPrefix(kind, "[") && !slices.Contains(given, kind) {
			return o, o.usageError("needs " + kind)
		}
	}
	return o, nil
}

func (o *operation) usageError(problem string) error {
	return fmt.Errorf("%s %s; its arguments are %q, the topics %v, and the queries %v",
		o.name, problem, strings.TrimSpace(usage[o.name]), inputs, slices.Sorted(maps.Keys(queries)))
}

// addArgument stores a field, and returns the form that it has in usage.
func (o *operation) addArgument(field string) (kind string, _ error) {
	name, digits, hasNumber := strings.Cut(field, "=")
	switch {
	case hasNumber:
		return o.addNumber(name, digits)
	case slices.Contains(inputs, name):
		o.topic = name
		return "TOPIC", nil
	case name == "compact" || name == "delete":
		o.policy = name
		return "POLICY", nil
	}
	o.words = append(o.words, name)
	return name, nil
}

func (o *operation) addNumber(name, digits string) (kind string, _ error) {
	number, err := strconv.Atoi(digits)
	o.numbers[name] = number
	switch {
	case err != nil || number < 0:
		return "", fmt.Errorf("%s must be a number, 0 or more", name)
	case name == "percent" && number > 100:
		return "", fmt.Errorf("%s must be at most 100", name)
	case queries[name] != nil:
		return "QUERY=", nil
	}
	return name + "=", nil
}

func (o *operation) has(word string) bool { return slices.Contains(o.words, word) }

func TestEachDrawnLifeIsValid(t *testing.T) {
	for name, th := range themes {
		for seed := range uint64(100) {
			if _, err := parse(th.draw(seed)); err != nil {
				t.Fatalf("theme %s, seed %d: %v", name, seed, err)
			}
		}
	}
}

func TestMistakesInALifeAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"backlog count=3":         `line 2: unknown operation "backlog"`,
		"trim percent=30":         "trim needs TOPIC",
		"trim orders percent=300": "percent must be at most 100",
		"policy orders":           "policy needs POLICY",
		"pause ms=5000":           "pause does not take ms=5000",
		"edit total=90":           "edit does not take total=90",
		"trade count=x":           "count must be a number",
		"rollback":                "rollback needs back=",
	} {
		if _, err := parse("job totals=90\n" + line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}
