// Package worker runs the subtasks that the coordinator assigns to this instance.
//
// A Host exists once per process. For each attempt it restores a Deployment, which holds the
// consumer, the writer, the keyed state and the channels of the local subtasks. The coordinator
// drives its own deployment and those of other instances through the Worker interface.
//
// Between restores, the Preloader of the Host downloads the state of subtasks that may move here.
//
// Terms that several files use:
//
// A run is the name of an attempt in the checkpoint store. A bounded run is unrelated: it is a job
// that ends at fixed input offsets.
//
// A delivery reads the topic of a sink back, and passes its records on to a service, a database or
// files; see package deliver. Its cursors are the offsets that it has reached in that topic.
//
// A repair is a rebuild or a rollback; see package repair. It first replays the input, which means
// reading it again, up to offsets that are called the cut. A corrector in each subtask then writes
// the rows of the output topics that differ from the results of the replay. A process that replays
// beside the running job has a Bystander in place of the outputs.
//
// A Lane of the consumer or of the writer is the queue of one subtask. It is unrelated to the lanes
// of calls to a service.
package worker
