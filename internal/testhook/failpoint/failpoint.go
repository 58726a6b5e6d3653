// Package failpoint names the points at which a test can kill the process.
//
// A point has no effect unless the main package has called Arm. The released binary never calls it,
// so no environment variable can make that binary kill itself. The tests run tests/cmd/testweir
// instead. A build tag would also do, but would make Go compile most packages a second time.
package failpoint

// Point names a moment in the life of a job at which the process can be killed.
type Point string

// The moments, in the order in which a checkpoint passes them.
const (
	// BarriersOut is after the first subtask got its barrier and before the others did.
	BarriersOut Point = "barriers-out"
	// FileUnpublished is when a file of the checkpoint store is complete, but does not have its
	// final name yet.
	FileUnpublished Point = "file-unpublished"
	// StateStored is when a subtask's state is in the store and the coordinator does not know.
	StateStored Point = "state-stored"
	// WritesAcknowledged is when Kafka has acknowledged all writes of a subtask and the coordinator does not know.
	WritesAcknowledged Point = "writes-acknowledged"
	// AllAcknowledged is when the coordinator has every acknowledgement, before the manifest.
	AllAcknowledged Point = "all-acknowledged"
	// ManifestWritten is when the manifest is in the store and the coordinator does not know.
	ManifestWritten Point = "manifest-written"
	// WitnessWritten is when the commit record and the offsets are in the transaction, before it is
	// committed.
	WitnessWritten Point = "witness-written"
	// TransactionCommitted is when Kafka has committed and the job does not know yet.
	TransactionCommitted Point = "transaction-committed"
	// ManifestsRemoved is during the deletion of old checkpoints: their manifests are gone, and
	// their files are not.
	ManifestsRemoved Point = "manifests-removed"
	// Fenced is in a recovery, when the transactional ids are fenced and nothing else is done.
	Fenced Point = "fenced"
	// Restored is in a recovery, when the state is restored and no record is read.
	Restored Point = "restored"
)

// The moments in the life of a savepoint.
const (
	// SavepointFilesStored is when the files of a savepoint are in the store, and savepoint.json is not.
	SavepointFilesStored Point = "savepoint-files-stored"
	// SavepointPublished is when savepoint.json is in the store, and the pins are not released. A
	// pin is a file that keeps a checkpoint from being deleted; see package checkpoint.
	SavepointPublished Point = "savepoint-published"
	// SavepointUnlisted is when a deletion has removed savepoint.json, and none of the files.
	SavepointUnlisted Point = "savepoint-unlisted"
)

// OperatorMigrated is when the migrated state of one operator is in the store, and no checkpoint has it.
const OperatorMigrated Point = "operator-migrated"

// Points returns the moments of checkpoints and recoveries.
func Points() []Point {
	return []Point{
		BarriersOut, FileUnpublished, StateStored, WritesAcknowledged, AllAcknowledged, ManifestWritten, WitnessWritten,
		TransactionCommitted, ManifestsRemoved, Fenced, Restored,
	}
}
