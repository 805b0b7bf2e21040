// Package cmderr defines the errors with which tidalctl refuses a command line, its configuration or a request.
// They are below package ctl so that the packages that ctl imports can return them.
//
// Start reading at UsageError. ctl.Explain turns each of these errors into a message and an exit code.
package cmderr

import (
	"fmt"
	"strings"
)

// UsageError refuses a command line.
type UsageError struct {
	Code   string // unknown_command, unknown_flag, bad_argument, …
	Detail string
	Try    []string
}

func (e *UsageError) Error() string { return e.Detail }

// ConfigError reports an unusable environment variable or file.
type ConfigError struct {
	Where string // the variable or file
	Err   error
}

func (e *ConfigError) Error() string { return fmt.Sprintf("%s: %v", e.Where, e.Err) }

// Unwrap returns the cause.
func (e *ConfigError) Unwrap() error { return e.Err }

// NotFoundError reports that a named object, such as a member or a context, does not exist.
type NotFoundError struct {
	Kind, Name string   // "member", "us-eest"
	Nearest    []string // names that are close
	Try        []string
}

func (e *NotFoundError) Error() string {
	s := fmt.Sprintf("there is no %s %q", e.Kind, e.Name)
	if len(e.Nearest) > 0 {
		s += "; did you mean: " + strings.Join(e.Nearest, ", ")
	}
	return s
}

// RefusedError reports that the current state does not allow a request. Nothing was changed.
type RefusedError struct {
	Code   string
	Detail string
	Try    []string
	// Retryable says that the cause can pass without an operator.
	Retryable bool
}

func (e *RefusedError) Error() string { return e.Detail }
