// Package base groups the utilities that tidalctl's commands, the console and the runbooks share: terminal streams,
// output formats, wording, errors and exit codes, the steps of a credential rotation, and safe file updates. Two of them
// observe a command's requests: effects records what they have changed, and waits reports what a silent command is
// waiting for.
//
// Start with output, which prints a command's result in the format that the user chose, and exitcode, which defines the
// outcomes that scripts can rely on.
package base
