package admin

import "github.com/weirstream/weir/internal/report/jobstatus"

// Job provides the status that the server shows. Any goroutine may call its methods, and often.
// They must not block.
type Job interface {
	// Status returns the status of the whole job as this instance knows it. Own covers only this
	// instance, so that the metrics of all instances can be summed.
	Status() jobstatus.Status
	Own() jobstatus.Status
	// Brief is Status without a request to another instance. It may have only the parts of
	// jobstatus.Status.Brief.
	Brief() jobstatus.Status
}
