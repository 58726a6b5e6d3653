package connector

import (
	"regexp"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/syntax"
)

// Session is what the SET statements of a script mean. They apply to the whole script.
type Session struct {
	// Job has keys at the top of the pipeline file.
	Job []Setting
	// TTL is a duration, Forever, or empty.
	TTL string
	// Idle is time.idle of the sources with a watermark, or empty.
	Idle string
	// InTimeOrder ('weir.order' = 'time') makes GROUP BY wait for the watermark.
	InTimeOrder bool
	// AcceptsArrival is true with 'weir.order' = 'arrival'. Records are processed as they arrive by
	// default too, but only this setting accepts results that depend on that order without a
	// warning.
	AcceptsArrival bool
	// InKeyOrder is true with 'weir.order' = 'key'. By default, a new job runs its lookups so that the
	// records of a key declared with 'key.fields' stay in order, if a result depends on that order.
	// This setting makes an existing job switch to that too.
	InKeyOrder bool
	// DeclaredTime gives event time to each table with a WATERMARK, even if no query needs it.
	DeclaredTime bool
	// FinalWindows makes the rows of a key with a window bound final when that window closes.
	FinalWindows bool
	// BoundedJoins lets a regular join forget the rows that only a late record could match.
	BoundedJoins bool
	// MiniBatch makes GROUP BY over a stream emit its rows at checkpoints.
	MiniBatch bool
	// Batch is true if all inputs end, and no row is late.
	Batch bool
	// OnNull is what INSERT does with a null for a NOT NULL column: ERROR, DropNull or WriteNull. It is
	// empty for the default, with which the sink refuses the null.
	OnNull string
	// Zone is the name of the time zone, or empty for UTC.
	Zone string
	// WindowWait is how long after its end a window over changing rows takes changes, or nil.
	WindowWait *time.Duration
	// SessionLimits has the settings weir.sessions.max_rows and max_bytes, as keys of the verb
	// sessions.
	SessionLimits []Setting
}

// These values of Session.OnNull leave a row out, or write it.
const (
	DropNull  = "DROP"
	WriteNull = "IGNORE"
)

// Forever is the TTL of state that never expires.
const Forever = "0s"

// Expires reports whether a TTL is set and is not Forever.
func Expires(ttl string) bool { return ttl != "" && ttl != Forever }

// sessionTuning lists the keys of SET that are ignored. An entry with a final dot is a prefix.
var sessionTuning = []string{
	"table.exec.mini-batch.", "table.optimizer.", "table.dml-sync", "sql-client.", "state.", "execution.checkpointing.",
	"restart-strategy", "restart-strategy.", "taskmanager.", "jobmanager.", "pipeline.",
	"execution.attached", "execution.target", "execution.result-mode", "execution.buffer-timeout",
	"execution.buffer-timeout.", "execution.shutdown-on-attached-exit", "table.display.", "table.generated-code.",
	"table.dynamic-table-options.enabled", "table.exec.resource.", "table.exec.async-lookup.", "table.exec.async-state.",
	"table.exec.sink.upsert-materialize", "table.exec.sink.keyed-shuffle", "table.exec.source.cdc-events-duplicate",
	"table.exec.uid.", "table.exec.rank.", "classloader.", "heartbeat.", "metrics.", "rest.", "yarn.", "kubernetes.",
	"execution.detached", "slot.", "cluster.", "web.", "akka.", "pekko.", "env.", "high-availability.",
}

// displayName matches a pipeline.name that is only a title, such as 'Daily totals'. Such a title
// cannot name the job: the job's topics are named after the job, and the title has a character that
// no topic may have. A name with a $ may refer to a variable, and never matches.
var displayName = regexp.MustCompile(`^[^$]*[^\w.$-][^$]*$`)

// ParseSession reads the SET statements of a script.
func ParseSession(list []syntax.Option, report *syntax.Report) Session {
	o := newOptions(0, list, report)
	order := o.choose("weir.order", "time", "arrival", "key")
	s := Session{InTimeOrder: order == "time", AcceptsArrival: order == "arrival", InKeyOrder: order == "key"}
	s.DeclaredTime = o.choose("weir.event_time", "declared", "needed") == "declared"
	s.FinalWindows = o.choose("weir.final_windows", "true", "false") == "true"
	s.BoundedJoins = o.choose("weir.bounded_joins", "true", "false") == "true"
	s.Zone = o.timeZone()
	s.OnNull = o.choose("table.exec.sink.not-null-enforcer", "ERROR", DropNull, WriteNull)
	s.MiniBatch = o.choose("table.exec.mini-batch.enabled", "true", "false") == "true"
	s.Batch = o.choose("execution.runtime-mode", "streaming", "automatic", "batch") == "batch"
	// The next three options are only validated. No value that they accept changes the results of a
	// valid script.
	o.choose("table.exec.sink.require-on-conflict", "true", "false")
	o.choose("execution.type", "streaming")
	o.choose("table.sql-dialect", "default")
	if name, ok := o.take("pipeline.name"); displayName.MatchString(peek(name)) {
		report.Warnf(name.Pos, "'pipeline.name' is ignored, because the name of a job has only letters, digits, dots, "+
			"dashes and underscores")
	} else if ok {
		s.Job = append(s.Job, setting(name, "job"))
	}
	if parallelism, ok := o.take("parallelism.default"); ok && peek(parallelism) != "-1" { // -1 is the default
		s.Job = append(s.Job, setting(parallelism, "parallelism"))
	}
	if interval, ok := o.take("execution.checkpointing.interval"); ok {
		interval.Value = Duration(interval, report)
		s.Job = append(s.Job, setting(interval, "checkpoint.interval"))
	}
	if ttl, ok := o.take("table.exec.state.ttl"); ok {
		s.TTL = Duration(ttl, report)
	}
	if idle, ok := o.take("table.exec.source.idle-timeout"); ok {
		s.Idle = idleTimeout(idle, report)
	}
	s.readWindows(o, report)
	for _, own := range o.takePrefix("weir.") {
		switch set := setting(own, own.Key); set.Path[0] {
		case "sources", "operators", "sinks", "sql":
			report.Errorf(own.Pos, "SET takes only settings; put a key of a source or a sink into CREATE TABLE")
		default:
			s.Job = append(s.Job, set)
		}
	}
	o.ignore(sessionTuning)
	o.refuseUnprefixed()
	o.ignoreForeign()
	o.refuseRest()
	return s
}

// timeZone takes table.local-time-zone, and returns the name for Session.Zone. It returns "" for
// UTC, without the option, and after an error.
func (o *options) timeZone() string {
	option, given := o.take("table.local-time-zone")
	name, ok := Expand(option, o.report)
	if !given || !ok || name == "UTC" {
		return ""
	}

	switch _, err := zone.Load(name); {
	case err == nil:
		return name
	case name == option.Value:
		o.report.Errorf(option.Pos, "%v", err)
	default: // err quotes the value of a variable
		o.report.Errorf(option.Pos, "the value of '%s' is no time zone, expected one such as Europe/Berlin", option.Key)
	}
	return ""
}

// decisive lists the prefixes of keys of SET that may decide about results, restored state, storage
// or security. An unknown key with one of them is an error, and is not ignored.
var decisive = []string{
	"table.exec.", "execution.savepoint.", "execution.state-recovery.", "security.", "s3.", "fs.", "properties.",
}

// ownSections lists the sections of Weir's own settings that must not be ignored if the user
// forgets the prefix 'weir.'.
var ownSections = []string{"kafka.", "kafka_clusters.", "schema_registry.", "checkpoint.", "savepoints.", "http."}

// refuseUnprefixed reports the settings of Weir that lack their prefix.
func (o *options) refuseUnprefixed() {
	for _, option := range o.takeFunc(func(key string) bool { return isListed(ownSections, key) }) {
		o.report.Errorf(option.Pos, "%s; a setting of Weir begins with 'weir.'", UnknownKey(option.Key, nil))
	}
}

// ignoreForeign takes the unknown keys with a warning, because Flink ignores them too. It leaves a
// key to be refused if it is decisive, is close to a known key, or does not look like a dotted
// option.
func (o *options) ignoreForeign() {
	isForeign := func(key string) bool {
		return looksLikeOption(key) && strings.Contains(key, ".") && !isListed(decisive, key) &&
			nearest.Hint(key, o.known) == ""
	}
	for _, option := range o.takeFunc(isForeign) {
		o.report.Warnf(option.Pos, "'%s' is unknown and ignored; a setting of Weir begins with 'weir.'", option.Key)
	}
}

var (
	durationText  = regexp.MustCompile(`^\s*0*(\d+)\s*([a-z]*)\s*$`)
	durationUnits = map[string]string{
		"": "ms", "ms": "ms", "millisecond": "ms", "milliseconds": "ms", "s": "s", "sec": "s", "second": "s", "seconds": "s",
		"m": "m", "min": "m", "minute": "m", "minutes": "m", "h": "h", "hour": "h", "hours": "h", "d": "d",
		"day": "d", "days": "d",
	}
)

// Duration returns a value such as '10 min' as a pipeline file has it, here 10m. A bare number is
// milliseconds. It returns Forever for zero, and after an error.
func Duration(o syntax.Option, report *syntax.Report) string {
	text, ok := Expand(o, report)
	switch m := durationText.FindStringSubmatch(strings.ToLower(text)); {
	case !ok:
	case m == nil || durationUnits[m[2]] == "":
		report.Errorf(o.Pos, "the value of '%s' is not a duration, expected one such as '30 s', '10 min' or '7 d'", o.Key)
	case m[1] != "0":
		return m[1] + durationUnits[m[2]]
	}
	return Forever
}

// idleTimeout converts Flink's idle timeout to a value of time.idle. Zero means never.
func idleTimeout(o syntax.Option, report *syntax.Report) string {
	if d := Duration(o, report); d != Forever {
		return d
	}
	return "never"
}
