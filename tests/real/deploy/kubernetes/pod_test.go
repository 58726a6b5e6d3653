//go:build deploy && linux

package kubernetes

import "slices"

// The types in this file hold the fields of the Kubernetes API that the tests use.

type workload struct {
	Metadata struct{ Generation int }
	Spec     struct{ Replicas int }
	Status   struct{ ObservedGeneration, UpdatedReplicas, ReadyReplicas int }
}

type pod struct {
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Spec struct {
		NodeName   string
		Containers []container
		Volumes    []struct{ ConfigMap *struct{ Name string } }
	}
	Status struct {
		PodIP                                    string
		Conditions                               []condition
		InitContainerStatuses, ContainerStatuses []containerStatus
	}
}

type condition struct{ Type, Status string }

func (p pod) isReady() bool { return slices.Contains(p.Status.Conditions, condition{"Ready", "True"}) }

// configMap returns the name of the ConfigMap that the pod mounts, or "".
func (p pod) configMap() string {
	for _, v := range p.Spec.Volumes {
		if v.ConfigMap != nil {
			return v.ConfigMap.Name
		}
	}
	return ""
}

type container struct {
	Args  []string
	Ports []struct {
		Name          string
		ContainerPort int
	}
	ReadinessProbe struct{ HTTPGet struct{ Scheme string } }
}

type containerStatus struct {
	RestartCount int
	State        struct{ Running *struct{} }
}
