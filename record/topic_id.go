package record

// IsZero reports whether the ID is unknown. Brokers report topic IDs from Metadata version 10 on.
func (t TopicID) IsZero() bool { return t == TopicID{} }

// Replaces reports whether a topic that had ID old and now has ID t is a different topic. An
// unknown old ID matches any t, because an upgrade of the brokers gives existing topics an ID.
func (t TopicID) Replaces(old TopicID) bool { return !old.IsZero() && t != old }
