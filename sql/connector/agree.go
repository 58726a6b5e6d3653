package connector

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/syntax"
)

// Flink has a Kafka client for each table, and a job of Weir has one for all. These settings may
// differ between tables, because no choice changes results or weakens security. The name of each
// list tells which of the values the job takes.
var (
	longestApplies = withPrefix("kafka.properties.",
		"request.timeout.ms socket.connection.setup.timeout.ms transaction.timeout.ms")
	largestApplies = "kafka.properties.max.request.size"
	firstApplies   = append(withPrefix("kafka.properties.", `batch.size client.id client.rack compression.type
		fetch.max.wait.ms max.partition.fetch.bytes metadata.max.age.ms ssl.truststore.password`),
		"schema_registry.tls.truststore_password")
)

// Agree returns the settings of a job, with one value for each setting whose differences are
// harmless. Two lists of brokers that share an address are merged. For any other difference, both
// values stay in the result, and package lower reports the conflict.
func Agree(settings []Setting, report *syntax.Report) (agreed []Setting) {
	places := map[string]int{}
	for _, s := range settings {
		path := strings.Join(s.Path, ".")
		switch i, seen := places[path]; {
		case !seen:
			places[path] = len(agreed)
			agreed = append(agreed, s)
		case agreed[i].expanded() == s.expanded():
		case path == "kafka.brokers" && shareBroker(agreed[i].Value, s.Value):
			agreed[i].Value = strings.Join(unite(brokers(agreed[i].Value), brokers(s.Value)), ",")
		case slices.Contains(firstApplies, path):
			report.WarnOnce(s.Pos, "the tables differ in "+path+"; the job has one client, which takes the first value")
		case slices.Contains(longestApplies, path):
			report.WarnOnce(s.Pos, "the tables differ in "+path+"; the job has one client, which takes the longest time")
			if timeout(s.Value) > timeout(agreed[i].Value) {
				agreed[i] = s
			}
		case path == largestApplies:
			report.WarnOnce(s.Pos, "the tables differ in "+path+"; the job has one client, which takes the largest size")
			if number(s.Value) > number(agreed[i].Value) {
				agreed[i] = s
			}
		default:
			agreed = append(agreed, s)
		}
	}
	return agreed
}

// number returns 0 for a value that is not a whole number.
func number(value string) int64 {
	text, _ := envref.Expand(value)
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// timeout returns a value in milliseconds, to find the longest. It returns 0 for a value that is no
// number. More than a day stands for no limit, and gives 0 too, so that a real limit wins.
func timeout(value string) int64 {
	n := number(value)
	if n > (24 * time.Hour).Milliseconds() {
		return 0
	}
	return n
}

// listEntry matches the text between two commas. A reference to a variable may have commas in its default.
var listEntry = regexp.MustCompile(`(?:\$\{[^}]*\}|[^,\s])+`)

func brokers(list string) []string { return listEntry.FindAllString(list, -1) }

// shareBroker reports whether two values of bootstrap.servers have an address in common, and so
// name the same cluster.
func shareBroker(a, b string) bool {
	addresses := map[string]bool{}
	for _, broker := range brokers(a) {
		_, address := CutListener(broker)
		addresses[address] = true
	}

	return slices.ContainsFunc(brokers(b), func(broker string) bool {
		_, address := CutListener(broker)
		return addresses[address]
	})
}

func unite(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// CutListener splits an entry of bootstrap.servers such as SASL_SSL://kafka:9093. The listener may be absent.
func CutListener(broker string) (listener, address string) {
	if listener, address, found := strings.Cut(broker, "://"); found {
		return listener, address
	}
	return "", broker
}
