package failure

// NotPausedError means that a rebuild cannot begin until the former pipeline has paused.
type NotPausedError struct{}

// Error says how to get the pause.
func (*NotPausedError) Error() string {
	return "the job has not paused, so appended records could be lost; run the former pipeline until " +
		"weir rebuild asks for the new one, and then restart one instance at a time"
}

// OperatorDecides reports that a restart cannot fix the error.
func (*NotPausedError) OperatorDecides() bool { return true }
