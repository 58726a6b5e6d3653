package failure

// NotPausedError means that a rebuild cannot begin, because the pipeline that ran before has not
// paused for it. To pause, that pipeline stops reading and writes all results that are due, so that
// its state stands for exactly the input up to known offsets. Package repair describes the phases.
type NotPausedError struct{}

// Error says how to get the pause.
func (*NotPausedError) Error() string {
	return "the job has not paused, so appended records could be lost; run the former pipeline until " +
		"weir rebuild asks for the new one, and then restart one instance at a time"
}

// OperatorDecides reports that a restart cannot fix the error.
func (*NotPausedError) OperatorDecides() bool { return true }
