package probe

import (
	"context"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// job is a stub of a running job. This file has the methods that the server of the first release
// calls. They return filled documents, or an error for the name "unknown", so that the probe sees
// both kinds of response.
type job struct{ status *jobstatus.Status }

func (j job) Brief() jobstatus.Status { return *j.status }

func (j job) Own() jobstatus.Status { return *j.status }

func (j job) Status() jobstatus.Status { return *j.status }

func (job) Cluster() (admin.Cluster, bool) { return filled[admin.Cluster](), true }

func (job) Remove(_ context.Context, instance string) (admin.Removal, error) {
	if instance == "unknown" {
		return admin.Removal{}, admin.NewChangeError(admin.NotMember, "no such instance")
	}
	return filled[admin.Removal](), nil
}

func (job) Lookup(_ context.Context, _, key string) ([]byte, error) {
	if key == "unknown" {
		return nil, &admin.StateError{Reason: admin.NoEntry, Text: "no such key"}
	}
	return []byte(`{"key":"known/key"}`), nil
}
