package metadata

import ice "github.com/apache/iceberg-go"

// Creation is the request for a new table.
type Creation struct {
	Name       string            `json:"name"`
	Location   string            `json:"location,omitempty"`
	Schema     *ice.Schema       `json:"schema"`
	Spec       ice.PartitionSpec `json:"partition-spec"`
	Properties map[string]string `json:"properties"`
	// Staged is always false. The protocol lets a client leave it out, but Nessie and S3 Tables do not.
	Staged bool `json:"stage-create"`
}

// Commit is a change that the catalog applies atomically, and only if all requirements hold.
type Commit struct {
	Requirements []object `json:"requirements"`
	Updates      []object `json:"updates"`
}

type object = map[string]any

func (t *Table) sameTable() object { return object{"type": "assert-table-uuid", "uuid": t.UUID} }

// sameRef requires that a ref has a snapshot, or that it does not exist if id is nil.
func sameRef(name string, id *int64) object {
	return object{"type": "assert-ref-snapshot-id", "ref": name, "snapshot-id": id}
}

// AddSnapshot returns the commit that makes s the head, and sets properties. It holds only while
// the parent of s is the head, which fences every other writer. The branch keeps its retention.
func (t *Table) AddSnapshot(s *Snapshot, properties map[string]string) Commit {
	main := t.Refs[Main]
	move := object{"action": "set-snapshot-ref", "ref-name": Main, "type": "branch", "snapshot-id": s.ID}
	for name, value := range map[string]*int64{
		"min-snapshots-to-keep": main.MinSnapshots, "max-snapshot-age-ms": main.MaxAgeMillis,
		"max-ref-age-ms": main.MaxRefMillis,
	} {
		if value != nil {
			move[name] = *value
		}
	}
	return Commit{
		Requirements: []object{t.sameTable(), sameRef(Main, s.ParentID)},
		Updates: []object{
			{"action": "add-snapshot", "snapshot": s}, move, {"action": "set-properties", "updates": properties},
		},
	}
}

// RemoveSnapshots returns the commit that expires snapshots, unless a branch or a tag has moved.
func (t *Table) RemoveSnapshots(ids []int64) Commit {
	c := Commit{
		Requirements: []object{t.sameTable(), sameRef(Main, &t.HeadID)},
		Updates:      []object{{"action": "remove-snapshots", "snapshot-ids": ids}},
	}
	for name, ref := range t.Refs {
		if name != Main {
			c.Requirements = append(c.Requirements, sameRef(name, &ref.SnapshotID))
		}
	}
	return c
}

// SetSchema returns the commit that replaces the current schema.
func (t *Table) SetSchema(s *ice.Schema) Commit {
	const lastAdded = -1
	return Commit{
		Requirements: []object{
			t.sameTable(), {"type": "assert-current-schema-id", "current-schema-id": t.SchemaID},
			{"type": "assert-last-assigned-field-id", "last-assigned-field-id": t.LastColumnID},
		},
		Updates: []object{
			{"action": "add-schema", "schema": s, "last-column-id": max(t.LastColumnID, s.HighestFieldID())},
			{"action": "set-current-schema", "schema-id": lastAdded},
		},
	}
}
