package config

import "github.com/weirstream/weir/topology"

// Compiler says how a pipeline is checked, and compared with stored state.
type Compiler struct {
	FollowRenames bool `key:"follow_renames" default:"false" doc:"Give a new operator the state of a removed one without previously, if it alone does the same with the same records for the same topic."`
	KeepKafkaKeys bool `key:"keep_kafka_keys" default:"false" doc:"Let a stored table keep its Kafka keys when its source gains primary_key. Otherwise the start fails if a row would get another key."`
	TraceElements bool `key:"trace_elements" default:"false" doc:"Follow each field through a map of top[0] and through UNNEST. A further field then does not count as a change of the keys downstream."`
	AllowNoSinks  bool `key:"allow_no_sinks" default:"false" doc:"Accept a pipeline without sinks, for example to measure its operators."`

	ShareOperators bool `key:"share_operators" default:"false" doc:"Run two equal operators with state once, if both start empty and their results meet again. With false, each gets its own copy of shared state."`
	WholeLists     bool `key:"whole_lists" default:"false" doc:"Let collect and its variants with the highest limit, 1000, keep any number of values up to 2 MiB."`
}

// resolveCompiler gives the unset keys of c.Compiler their defaults, and passes the section on to
// c.Spec. The defaults depend on optimizer.sql_rules, the version of the rules that translate SQL.
func (c *Config) resolveCompiler() {
	defaults := topology.DefaultCompilerSettings(c.Optimizer.SQLRules)
	resolve := func(key string, value *bool, fallback bool) {
		if c.Origin("compiler."+key).Layer == "default" {
			*value = fallback
		}
	}
	resolve("follow_renames", &c.Compiler.FollowRenames, defaults.FollowRenames)
	resolve("keep_kafka_keys", &c.Compiler.KeepKafkaKeys, defaults.KeepKafkaKeys)
	resolve("trace_elements", &c.Compiler.TraceElements, defaults.TraceElements)
	resolve("allow_no_sinks", &c.Compiler.AllowNoSinks, defaults.AllowNoSinks)
	resolve("share_operators", &c.Compiler.ShareOperators, defaults.ShareOperators)
	resolve("whole_lists", &c.Compiler.WholeLists, defaults.WholeLists)

	// A nil Spec.Compiler stands for the defaults, so it is set only if a key differs from them.
	if settings := topology.CompilerSettings(c.Compiler); settings != defaults {
		c.Spec.Compiler = &settings
	}
}
