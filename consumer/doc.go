// Package consumer reads topics: fetch loops, one for each broker, that hand record batches to the
// subtasks owning the partitions.
//
// This package is part of Weir's implementation. Programs that embed Weir use package weir.
//
// # Data flow
//
// New resolves where every partition starts. Run keeps a fetcher goroutine for each broker that
// leads a partition. A fetcher asks for all its partitions whose lane has capacity, in one request;
// it filters the response by the rules of read_committed (wire.CommittedFilter), checks and
// decompresses it, and appends it to the lane of the owning subtask. A Lane is polled by its
// subtask: only then are records decoded, as views into the response. The subtask gives each batch
// back, and the last one of a response frees its capacity. Its memory then serves a later fetch.
//
// In this package a lane is always that queue of one subtask, and not the glossary's lane of calls
// to a service. A site is one of the Kafka clusters that the sources are in (site.go).
//
// # Ownership
//
// A partition is held by one fetcher at a time, which is called its holder. Only the holder changes
// its offset, and only the holder gives it up, when a broker says that it does not lead, or a
// connection fails. The manager goroutine (manage.go) then refreshes the metadata and gives the
// partition to the fetcher of its leader. So there is no moment at which two fetchers read the same
// partition, whatever the metadata says.
//
// # Event time
//
// A Lane implements task.ClockedSource. The holder publishes the value for End before it pushes a
// response into the lane, and the values for CaughtUp and Seen afterward (progress.go). Pause sets
// fetched records aside up to a limit. Beyond the limit the subtask discards them and asks the holder
// to rewind the partition, that is, to fetch them again (pause.go).
//
// # Lookups
//
// A Lane keeps the fetches of a lookup's stream unread until its subtask releases them (hold.go). They
// have a limit of their own, which equals that of the lane. One goroutine asks the leaders how far the
// tables must be read before that (table_ends.go). The fetchers mark the records whose Kafka timestamps
// a lookup may trust (dating.go).
//
// # Bounds
//
// A bounded run or a repair reads a partition only up to a fixed offset, its bound (bound.go).
//
// # Fatal errors
//
// Offsets that are gone, a topic deleted and created again, and partitions that disappear end Run
// with an error that needs an administrator. Positions are never reset silently. A batch that lies
// wholly in aborted transactions, or holds control records, still moves the position: it is handed
// on as a batch without records.
package consumer
