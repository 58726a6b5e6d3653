package checkpoint

// Era identifies the checkpoints that a job has taken since its last edit. A job that returns to an
// earlier pipeline begins a new era, so the same edit made twice has two IDs; see package consent.
// A manifest without the supplement weir.era has the zero Era.
type Era struct {
	// Pipeline is a digest of the pipeline.
	Pipeline string `json:"pipeline"`
	// Run is the run that took the first checkpoint of the era.
	Run string `json:"run"`
}
