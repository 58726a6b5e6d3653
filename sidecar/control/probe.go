package control

// TargetKind classifies what an instance probes.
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
	// Probation is true from a steady failure until the target has answered for long enough.
	Probation bool `json:"probation,omitempty"`
}
