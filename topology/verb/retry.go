package verb

// Retrier lets an operator wait for something outside Weir without blocking its subtask; see
// [Compiled.Retries]. Only the subtask's goroutine may use it.
type Retrier interface {
	// Pause declares that the current event cannot be handled now. ProcessPart must then return its
	// record as the first of the rest. Advance must keep the event in the state and return. The subtask
	// calls neither until a pause has passed, and checkpoints store the records that wait meanwhile.
	// An error from Pause ends the job, as in a test.
	Pause(cause error) error
	// Paused reports whether the current call of the operator has called Pause.
	Paused() bool
	// Recovered declares that an event was handled after a pause.
	Recovered()
}
