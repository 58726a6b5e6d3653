// Package chaos holds the tests that kill, pause and cut off a running job, and everything that it
// depends on, and then ask whether each record had its effect exactly once.
//
// The job is tests/cmd/testweir in a process of its own. Page views are fed continuously;
// internal/tool/verify follows the output and judges it. If Kafka or the network has faults too,
// there are three brokers behind fault proxies, and one such test at a time. Otherwise one broker
// serves several jobs at once, each with topics of its own; BROKERS=3 gives them three as well, and
// then -parallel must be 1. Two kinds of test:
//
//   - TestAtMoments kills the job at a chosen request of the commit protocol, which the proxy
//     recognises: before the broker has it, after the broker has carried it out, or with the
//     request still in flight when the next process is running.
//   - TestAtRandom draws faults from all kinds, each once before any repeats. SEED repeats a run's
//     choices, FAULTS sets their number: FAULTS=150 takes about half an hour. ALIGNMENT=unaligned
//     selects unaligned barriers. STORE=kafka keeps the checkpoints of pipeline.yaml in a topic.
//
// Both kinds use the type bed, which is the job under load with its Kafka and its checker. A test
// with a script, an input and a reference of its own uses the type scenario.
//
// LONG=1, which "make chaos" sets, adds the combinations of faults that "make integration" leaves
// out.
package chaos
