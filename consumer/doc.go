// Package consumer reads topics: fetch loops, one for each broker, that hand record batches to the
// subtasks owning the partitions.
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
// A Lane implements task.ClockedSource, from which a subtask derives watermarks. The holder updates
// the result of Lane.End before it pushes a response into the lane. It updates those of Lane.CaughtUp
// and Lane.Seen afterward, so that a partition does not look quiet while records are on their way
// to the lane (progress.go).
//
// Lane.Pause sets fetched records aside up to a limit. Beyond the limit the subtask discards them
// and asks the holder to rewind the partition, that is, to fetch them again (pause.go).
//
// # Lookups
//
// A lookup joins each record of a stream with the current row of a table. The record must see all
// changes that the table had when the record was written. So a Lane holds the fetches of such a
// stream back until its subtask has read the tables to their ends (hold.go). The held fetches have
// their own byte limit, as large as that of the lane, so that the tables can still be fetched. One
// goroutine asks the leaders where the tables end (table_ends.go).
//
// A lookup also compares the Kafka timestamps of the two topics, but a producer can set any
// timestamp. So the fetchers mark the records whose timestamps agree with the time at which they
// became readable (dating.go).
//
// # Bounds
//
// A bounded run or a repair reads a partition only up to a fixed offset, its bound (bound.go).
//
// # Compaction
//
// A fetcher reports each gap in the middle of a log to Options.Compacted (compacted.go). It also tells
// how old the missing records can be (marks.go). The caller decides whether they matter.
//
// # Fatal errors
//
// Offsets that are gone, a topic deleted and created again, and partitions that disappear end Run
// with an error that needs an administrator. Positions are never reset silently. A batch that lies
// wholly in aborted transactions, or holds control records, still moves the position: it is handed
// on as a batch without records.
package consumer
