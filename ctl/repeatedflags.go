package ctl

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
)

// lastValueWins lists the flags that may be repeated with another value, so that a command line can override a shell
// alias. They say how to connect, print, parse or pace a command. Any other flag could select what is read, changed or
// deleted, so it either takes several values or refuses two different ones.
var lastValueWins = []string{
	// Connections and credentials.
	"context", "timeout", "request-timeout", "stall-timeout", "via", "identity", "ca-file", "ca-key-file", "cert-file", "key-file",
	"token-file", "certs", "metrics-addr",
	// Output.
	"output", "color", "theme", "format", "limit", "facet-limit", "offset", "order", "sort", "by", "interval", "watch", "speed",
	"report", "junit", "out", "record", "refused", "reason",
	// The syntax of an imported file.
	"array", "date-order", "decimal", "delimiter", "encoding", "escape", "header-line", "list-separator", "quote", "time-unit", "time-zone",
	// Pace, load and limits.
	"ack", "batch-bytes", "batch-size", "clients", "delay", "every", "for", "full-every", "hold", "items", "keys", "load", "max-failed",
	"max-p99", "max-pause", "members", "op", "pause", "probe-every", "probe-may-fail-for", "seed", "size", "start-within", "trials",
	"valid-days",
	// Settings, whose last value is the one that is stored.
	"analysis", "dimension", "half-life", "history-retention", "language", "like-min-users", "new-item-score", "panel-entries",
}

// Accumulator is a flag value that keeps every value that it is given, although it is not a pflag.SliceValue.
type Accumulator interface {
	pflag.Value
	Accumulates()
}

// refuseRepeatedFlags makes the flags of cmd and its subcommands refuse a second, different value, unless they take
// several or are in lastValueWins. pflag would silently drop the first.
func refuseRepeatedFlags(cmd *cobra.Command) {
	guard := func(flag *pflag.Flag) {
		switch flag.Value.(type) {
		case pflag.SliceValue, Accumulator, flagSynonym, *singleValue:
			return
		}
		if flag.Value.Type() != "bool" && !slices.Contains(lastValueWins, flag.Name) {
			flag.Value = &singleValue{Value: flag.Value, flag: flag}
		}
	}
	cmd.Flags().VisitAll(guard)
	cmd.PersistentFlags().VisitAll(guard)

	for _, sub := range cmd.Commands() {
		refuseRepeatedFlags(sub)
	}
}

// singleValue wraps the value of a flag that can have only one.
type singleValue struct {
	pflag.Value
	flag *pflag.Flag
}

// Set implements pflag.Value.
func (v *singleValue) Set(text string) error {
	first := v.String()
	if err := v.Value.Set(text); err != nil {
		return err
	}

	// Compare the parsed values, so that 60s repeats 1m.
	if v.flag.Changed && v.String() != first {
		return &cmderr.UsageError{Code: "bad_flag", Detail: fmt.Sprintf("--%s is given twice, as %q and %q; it takes only one value", v.flag.Name, first, text)}
	}
	return nil
}
