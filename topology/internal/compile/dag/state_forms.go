package dag

// Suppose that a source has stored its rows under their Kafka keys, and an edit gives it a
// primary_key. Operators and output topics downstream have the old keys too, so the source may have
// to go on using them. The graph cannot know that. migrate/setup finds it out from the checkpoint,
// and records it here before the steps are built.

// StateForms tells the steps of a plan about stored state that cannot be converted.
type StateForms struct {
	// KafkaKeys names the steps that store the rows of a source under their Kafka keys, although the
	// source has a primary_key.
	KafkaKeys []string
}
