package table

import (
	"bytes"
	"slices"

	ice "github.com/apache/iceberg-go"
)

// A manifest list has the bounds of the partition fields in each manifest, by which a query with a
// filter skips manifests. A null bound means that all values are null, so a list can only leave out
// the bounds of all fields together.

// withoutUnsafeBounds corrects a list that the library has written from manifests. That includes
// the entries that were copied from the parent's list, whoever wrote them.
func (t *Table) withoutUnsafeBounds(list []byte, manifests []ice.ManifestFile) ([]byte, error) {
	if !slices.ContainsFunc(manifests, t.hasUnsafeBounds) {
		return list, nil
	}
	return revision{record: func(i int, r object) {
		if t.hasUnsafeBounds(manifests[i]) {
			r["partitions"] = nil
		}
	}}.apply(list)
}

// hasUnsafeBounds reports whether a reader could skip rows of m that its filter wants, or fail.
// Java compares UUIDs as signed numbers, and other readers compare their bytes, so no range is right
// for all. And where m has no bounds, the library writes an empty list in place of null.
func (t *Table) hasUnsafeBounds(m ice.ManifestFile) bool {
	at := slices.IndexFunc(t.Specs, func(s ice.PartitionSpec) bool { return s.ID() == int(m.PartitionSpecID()) })
	if at < 0 {
		return false
	}
	spec, summaries := &t.Specs[at], m.Partitions()
	if len(summaries) != spec.NumFields() {
		return true
	}
	for i, f := range spec.Fields() {
		_, isIdentity := f.Transform.(ice.IdentityTransform)
		source, _ := t.Schema.FindTypeByID(f.SourceID())
		_, isUUID := source.(ice.UUIDType)
		low, high := summaries[i].LowerBound, summaries[i].UpperBound
		if isIdentity && isUUID && low != nil && high != nil && !bytes.Equal(*low, *high) {
			return true
		}
	}
	return false
}

// withBounds returns a new manifest with the given bounds, which may be nil. The library would write
// the empty string as a null bound.
func withBounds(m ice.ManifestFile, summaries []ice.FieldSummary) ice.ManifestFile {
	for _, s := range summaries {
		for _, bound := range []*[]byte{s.LowerBound, s.UpperBound} {
			if bound != nil && *bound == nil {
				*bound = []byte{}
			}
		}
	}
	return ice.NewManifestFile(m.Version(), m.FilePath(), m.Length(), m.PartitionSpecID(), m.SnapshotID()).
		Content(m.ManifestContent()).SequenceNum(m.SequenceNum(), m.MinSequenceNum()).Partitions(summaries).
		AddedFiles(m.AddedDataFiles()).ExistingFiles(m.ExistingDataFiles()).DeletedFiles(m.DeletedDataFiles()).
		AddedRows(m.AddedRows()).ExistingRows(m.ExistingRows()).DeletedRows(m.DeletedRows()).Build()
}
