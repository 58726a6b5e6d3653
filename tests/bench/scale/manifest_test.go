//go:build bench

package scale

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
)

// manifest returns one in which the store of each subtask has the given number of files.
func manifest(plan *topology.Plan, files int) *checkpoint.Manifest {
	m := &checkpoint.Manifest{
		Job: plan.Job, Checkpoint: 100_001, Parent: 100_000, Attempt: 1, Run: checkpoint.NewRun(1, "abcdefghijkl"),
		Created: time.Now(),
		Groups:  plan.Groups, Plan: plan.Blueprint().Text(), Positions: positions("page-views", partitions),
		States: make([]record.StateHandle, plan.Subtasks),
	}
	for subtask := range m.States {
		h := record.StateHandle{Subtask: subtask, Operator: "counts", Backend: "pebble", Format: 1}
		for i := range files {
			path := fmt.Sprintf("%06d.layer", i)
			name := fmt.Sprintf("%s/counts/%d/%s", m.Run, subtask, path)
			h.Paths, h.Blobs = append(h.Paths, path),
				append(h.Blobs, record.Blob{Name: name, Size: 10 << 20, Digest: digest.Of([]byte(name))})
		}
		m.States[subtask] = h
	}
	for group, owner := range plan.Owners {
		m.States[owner].KeyGroups = append(m.States[owner].KeyGroups, record.KeyGroup(group))
	}
	return m
}

func jsonOf(t *testing.T, v any) []byte {
	text, err := json.Marshal(v)
	must(t, err)
	return text
}

// TestManifest prints the cost of a manifest, and of the message that starts an attempt from it. A
// store has up to 256 ingested SSTables and usually up to 64 deltas beside its base.
func TestManifest(t *testing.T) {
	_, plan := job(t, windowedCount, instances)
	fmt.Println("| files per store | manifest, kB | encode, ms of CPU | decode, ms of CPU | Deploy per instance, " +
		"kB |\n|---|---|---|---|---|")
	for _, files := range []int{0, 32, 320} {
		m := manifest(plan, files)
		var content []byte
		var err error
		encode := cpuOf(3, func() { content, err = m.Encode() })
		must(t, err)
		decode := cpuOf(3, func() { _, err = checkpoint.Decode(content) })
		must(t, err)
		deploy := jsonOf(t, control.Message{Deploy: &control.Deploy{Positions: m.Positions, States: m.States}})
		fmt.Printf("| %d | %d | %.0f | %.0f | %d |\n", files, len(content)/1000, ms(encode), ms(decode), len(deploy)/1000)
	}
}
