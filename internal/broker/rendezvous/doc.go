// Package rendezvous lets processes find each other through a Kafka consumer group. Each member
// publishes a few bytes as its group metadata and reads those of the others. The group consumes
// nothing and commits no offsets.
//
// A member repeats these steps:
//
//	JoinGroup, SyncGroup   publish the metadata; the assignments are empty
//	DescribeGroups         read the metadata of all members
//	Heartbeat              until the group rebalances or the own metadata changes
//
// The leader does not pass the metadata on in the assignments, because the broker would store
// n times n entries. A new member describes the group before it joins. It therefore knows the
// others while the rebalance still waits for a dead member or for group.initial.rebalance.delay.ms.
//
// Anyone with the Read ACL on the group can publish metadata, so callers must treat it as
// untrusted. This package only limits its size.
package rendezvous
