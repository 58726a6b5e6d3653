// Package virtual runs whole jobs in virtual time, on a network in memory.
//
// The suites below this directory test what needs a broker, a cluster or a timeout, but no real
// server. Their broker is kfake. A test that only needs the results of a query belongs in
// tests/offline. One that depends on how Kafka or a database really behaves belongs in tests/real.
//
//	advice   the runbook and the messages, tested by following them
//	life     commands, edits and faults, checked against a reference for the rows
//	managed  the logins and limits of managed Kafka services
//	sim      faults of the network between instances, and limits on the time to recover
//	storage  pages of a proxy in place of the answers of an S3 server
//	verify   differences that are planted in appended results
//	waiting  stops and edits while records wait for a function or a table
//
// A life is a text that lists what happens to a job, such as traffic, edits and kills; see package
// life. Prefer one if its operations can express the case, because that is only a text file. Otherwise
// wrap the test in Test, start instances with rig.Start, and wait with rig.Poll:
//
//	virtual.Test(t, func(t *testing.T) {
//		kafka := kafkatest.Fake(t)
//		c, err := config.Load(config.Options{File: writeScript(t, kafka), Network: virtual.NetworkOf(t)})
//		must(t, err)
//		settings, err := sidecar.FromConfig(c, "test", slog.Default())
//		must(t, err)
//
//		instance := rig.Start(t, settings)
//		must(t, rig.Poll{Within: time.Minute, Every: time.Second}.Until(func() error {
//			if len(kafka.ReadCommitted("results")) == 0 {
//				return errors.New("no result is committed")
//			}
//			return nil
//		}))
//		must(t, instance.Stop())
//	})
//
// A test of command lines calls process.Start instead of rig.Start. Fixtures such as kafkatest.Fake
// and Serve find the network through NetworkOf.
//
// # The clock
//
// The clock of testing/synctest advances only while every goroutine waits. So a busy machine causes
// no timeout, and a minute of waiting costs only the work of its timers. Files are real. The order
// of goroutines still varies between runs.
//
// A goroutine that waits for a sync.Mutex or a real socket stops the clock. If a test hangs, look
// in its stacks for a mutex whose holder waits for a timer.
package virtual
