// Package calls checks the calls of functions whose arguments are tables, as in
// FROM DELAY(input => TABLE tasks PARTITION BY id, until => DESCRIPTOR(due)).
//
// A function is built in (builtIn), or the script declares it. Check matches the arguments with the
// parameters of the function, and checks the tables. The function then builds a relation.Call.
package calls
