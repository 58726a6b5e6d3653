package control

// TargetKind classifies the targets of probes. A probe is a check whether an instance can reach
// something that subtasks need, or whether its disk has space. The coordinator compares the results
// to move subtasks away from an instance that is cut off (sidecar/internal/monitor/probe).
type TargetKind string

// The kinds. Brokers and destinations are probed only on demand.
const (
	TargetService     TargetKind = "service"
	TargetDisk        TargetKind = "disk"
	TargetBroker      TargetKind = "broker"
	TargetDestination TargetKind = "destination"
)

// OnDemand reports whether targets of this kind are probed only while the job has a problem.
func (k TargetKind) OnDemand() bool { return k == TargetBroker || k == TargetDestination }

// Probe is the result of an instance's probes of one target.
type Probe struct {
	// Kind and Name identify the target on all instances.
	Kind TargetKind `json:"kind"`
	Name string     `json:"name"`
	// Error is that of the last probe, and empty after a success.
	Error string `json:"error,omitempty"`
	// Steady is true if all probes have failed, or all have succeeded, for cluster.service_timeout.
	Steady bool `json:"steady,omitempty"`
	// Probation is true from a steady failure until the target has answered for long enough. It
	// keeps subtasks from returning to the instance too early.
	Probation bool `json:"probation,omitempty"`
}
