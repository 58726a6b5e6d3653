// Package topiclimits knows which records an output topic refuses, so that the sink can hand them
// to on_error before it sends them.
//
// A broker refuses a whole batch, and by then the records around the bad one have moved on. The
// only exact remedy is to restart from the last checkpoint. The limits therefore come from two
// sources:
//
//   - DescribeConfigs gives max.message.bytes, cleanup.policy and retention.ms in advance.
//   - A refusal teaches what the configuration did not: the job lacks the DescribeConfigs ACL, the
//     topic has changed, or the broker applies another rule. The attempt ends, and the next one
//     rejects the record when it comes again. Where the refusal shows a rule, the rule is kept, so
//     that later records of the same kind cost no restart.
//
// The allowed range of timestamps is always learned from a refusal. It depends on the broker's
// clock, and a wrong local clock must not make Weir drop records that the broker would take.
//
// What was learned lasts until the process ends or the topic's configuration is seen to change.
package topiclimits
