package written

// A pipeline that was made from SQL needs a few other defaults than one written by hand. Its
// operators have generated names, for example, so state must follow a rename. These settings select
// that behavior, and any file may set them.

// Settings are the keys of the section compiler.
type Settings struct {
	// FollowRenames lets a new operator take the state of a removed one that did the same.
	FollowRenames bool `json:"follow_renames,omitempty"`
	// KeepKafkaKeys lets a stored table keep its Kafka keys when its source gains a primary_key.
	KeepKafkaKeys bool `json:"keep_kafka_keys,omitempty"`
	// TraceElements applies to a list of objects that an operator unpacks into rows. The stored
	// plan then records for each field of an element how it is computed, so that an edit of one
	// field does not count as a change of the others.
	TraceElements bool `json:"trace_elements,omitempty"`
	// AllowNoSinks accepts a pipeline that writes nothing.
	AllowNoSinks bool `json:"allow_no_sinks,omitempty"`
	// ShareOperators lets equal operators of one query run once.
	ShareOperators bool `json:"share_operators,omitempty"`
	// WholeLists applies to the aggregate function collect if its limit is the highest allowed one,
	// 1000 values. The list may then have any number of values, and only its size in bytes is
	// limited.
	WholeLists bool `json:"whole_lists,omitempty"`
}

// SettingsOr returns given, or the defaults for a value of optimizer.sql_rules if given is nil.
// Pipeline files and checkpoints that lack the section compiler imply their settings by that
// number. Other code should read the settings, and not that number.
func SettingsOr(given *Settings, sqlRules int) Settings {
	switch {
	case given != nil:
		return *given
	case sqlRules == 0:
		return Settings{}
	}
	return Settings{
		FollowRenames: true, KeepKafkaKeys: true, TraceElements: true, AllowNoSinks: true, ShareOperators: true,
		WholeLists: true,
	}
}
