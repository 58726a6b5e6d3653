package topology

import "github.com/weirstream/weir/topology/internal/compile/written"

// Spec is a pipeline as it is written: the logical graph before anything is checked. Lists keep the order of the file.
type Spec = written.Spec

// CompilerSettings are the keys of the section compiler.
type CompilerSettings = written.Settings

// DefaultCompilerSettings returns the settings of a Spec with the given SQLRules and no Compiler.
func DefaultCompilerSettings(sqlRules int) CompilerSettings { return written.SettingsOr(nil, sqlRules) }

// SourceSpec is a topic to read.
type SourceSpec = written.SourceSpec

// OperatorSpec is one step, with exactly one verb in Args.
type OperatorSpec = written.OperatorSpec

// SinkSpec is a topic to write.
type SinkSpec = written.SinkSpec

// NamedText is an expression, or a type, under a name.
type NamedText = written.NamedText

// Start says where to begin reading.
type Start = written.Start

// Fault is one validation error in a spec.
type Fault = written.Fault

// ParseStart reads earliest, latest, a time such as 2026-01-31T08:00:00Z or 2026-01-31, or a negative
// duration such as -1h. A time without an offset is in UTC.
func ParseStart(text string) (Start, error) {
	return written.ParseStart(text)
}
