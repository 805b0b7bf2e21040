// Package closing captures errors from deferred Close calls, where iterators and files often report a failed
// read or write.
package closing

import (
	"errors"
	"io"
)

// Into closes c and joins any error to *err. Defer it with a pointer to a named error result.
func Into(err *error, c io.Closer) { *err = errors.Join(*err, c.Close()) }
