// Package star runs one or more foreign-key joins of one table as a unit. As in a star schema, each
// row of that table is called a fact, and the right tables are its dimensions. A version is one state
// of a fact: each insertion, update or deletion makes a new one.
//
// As written, orders JOIN customers JOIN products is a chain. Each join stores every order under
// its foreign key, and stores its results again under the order's key. In a star, the order travels
// to no join, and only the last table of results exists:
//
//	orders -+---------------- the new row ------------------+
//	        +- ask -> join with customers -- an answer -----+-> home -> changes
//	        +- ask -> join with products --- an answer -----+
//
// An order asks a join only if its foreign key has changed. The join stores the dimension and the
// keys of the orders that refer to each row. It answers each question with the current row, and
// sends each later change of that row too. The step that stores the results of the last join as a
// table (its stage Rows) is called "home". It combines each order with its answers. It stores the
// result as usual, and beside it the columns and foreign keys that the joins need and the result
// lacks; see the type entry.
//
// Each order follows all its dimensions, even if an inner join drops it. So a new star ends at its
// first inner join, and the later joins form another.
//
// # Order
//
// The versions of a fact take one channel, and so do the answers for one foreign key. The channels
// race. So home queues the versions, and applies the oldest as soon as each of its questions has an
// answer. An answer that comes early waits for its version. A change of a dimension counts only if
// the fact or a waiting answer has its key, and is otherwise meant for a key that the fact has left.
// Hence no version is skipped, and neither a fact nor a dimension goes back to an earlier row.
//
// Whether a foreign key has changed is found by comparing the old and the new row of a change. So
// the old row must be the one that home has, or a necessary question would not be asked. For that
// reason, no expression between the stored table of facts and the star may fail or be
// nondeterministic, and an edit of those steps recomputes the joins. If home still lacks the fact
// of an update, it ends the attempt.
//
// # Memory
//
// The capacity of the channels bounds the open questions, but not what waits in home. While a join
// is busy, as when it sends a changed row to very many facts, the later versions of a fact that has
// asked it keep arriving. They queue in memory, with their answers from the other joins. An aligned
// barrier follows all answers, and no later version passes it. So home holds at most the changes
// between two aligned barriers, and nothing at such a barrier. An unaligned one makes home store
// what waits, and lets later versions follow. So if barriers can become unaligned, home takes no
// version while it is full ([Home.IsFull]), and the channels of the versions exert backpressure.
// That cannot deadlock: a change sends its questions before its version, so the answers that home
// waits for are on their way, and home still takes them.
//
// # Edits
//
// The plan that a checkpoint stores describes the joins as a chain, and adds the star's [Layout].
// Home has enough to make every entry of the chain, so a restore can turn a star into a chain if an
// edit needs that; see unfold.go.
package star
