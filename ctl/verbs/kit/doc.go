// Package kit provides the building blocks shared by all tidalctl commands.
//
// Every command is constructed with a Factory. Read and Factory.Show query the cluster, print a document and
// set the exit code. Perform confirms a change, sends it once, and determines its outcome.
// Factory.WithPreview adds a dry run, Factory.Prints declares an output schema, Names completes arguments and
// flags, and Progress reports on a wait. Commands write data through the printer, and progress to the notes
// stream. Documents are rendered by pure functions of api values.
//
// ctl.Offer adds a command to a console menu. If the user must type a name to confirm the command, its dry
// run reports that name with WouldAsk. Perform does this automatically.
//
// This package must not import any of the command packages.
package kit
