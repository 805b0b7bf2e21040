// Package kit has what every command of tidalctl is made with.
//
// A command gets a Factory. Read and Factory.Show ask the cluster, print a document and set the exit code. Perform confirms a
// change, sends it once, and finds out what came of it. Factory.WithPreview adds a dry run, Factory.Prints declares a schema,
// Names completes arguments and flags, and Progress shows a wait. A command prints data through the printer, and progress to
// the notes. What a document shows is made by pure functions of api values.
//
// ctl.Offer puts a command into a menu of the console. If the command needs a name as its confirmation, its dry run says so with
// WouldAsk; Perform does that itself.
//
// Callers: package verbs and its groups of commands. The kit imports none of them.
package kit
