// Package probe finds the instances that cannot reach what their subtasks need.
//
// A Monitor checks whether an instance can reach its services, brokers and destinations, and whether
// its disk has space. It works independently of subtasks, so it also covers an instance that has
// none.
//
// A Cluster compares the results of all instances, and does no I/O. Subtasks leave an instance only
// if three conditions hold:
//
//  1. Its probes of a target have failed for cluster.service_timeout.
//  2. Another instance has reached that target throughout that time. So neither the start nor the
//     end of a shared outage moves anything.
//  3. The job is stalled. So an instance that is slow, but works, keeps its subtasks. A full disk
//     needs no stall, because load cannot falsify that probe.
//
// The instances that lack the least always remain. A broker outweighs all other targets.
//
// # Terms
//
// Services and the disk are probed all the time. Brokers and destinations are probed on demand,
// which means only while the job has a problem.
//
// A result is steady if all probes of the target have failed, or all have succeeded, for
// cluster.service_timeout. A steady failure is also called a lasting outage. After one, the target
// is on probation until it has answered for long enough. That keeps subtasks from returning to an
// instance whose connection comes and goes.
package probe
