package ctl

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/contexts"
)

// Summary returns the lines above a question. It may send requests to the cluster, so it is only called if there is a
// terminal to show them on.
type Summary func(context.Context) []string

// Lines is a summary that is known beforehand.
func Lines(lines ...string) Summary { return func(context.Context) []string { return lines } }

// Confirm asks before a change: it writes the summary and the question to Err and returns nil if the answer is yes,
// else a *DeclinedError. yes, from --yes, answers in advance. If there is no terminal to ask on, or TIDALCTL_NO_INPUT
// or CI is set, Confirm returns a *cmderr.UsageError that names the flag, so a script never hangs.
//
// In a protected context, the answer is the context's name.
func (f *Factory) Confirm(ctx context.Context, yes bool, question string, summary Summary) error {
	guarded, err := f.protected()
	switch {
	case err != nil:
		return err
	case yes:
		return nil
	case !f.CanAsk():
		return &cmderr.UsageError{Code: "confirmation_missing", Detail: "this change needs confirmation; without a terminal, pass --yes", Try: f.again("--yes")}
	case guarded != nil:
		return f.ask(ctx, fmt.Sprintf("%s Type %q to continue: ", question, guarded.Name), summary, func(answer string) bool { return answer == guarded.Name })
	}
	return f.Ask(ctx, question, summary)
}

// Ask is Confirm for a question that only a person gets, and that the protection of a context does not concern.
// REQUIRES: CanAsk.
func (f *Factory) Ask(ctx context.Context, question string, summary Summary) error {
	return f.ask(ctx, question+" [y/N] ", summary, func(answer string) bool {
		answer = strings.ToLower(answer)
		return answer == "y" || answer == "yes"
	})
}

// ConfirmName asks before a change that cannot be undone or that disturbs the cluster: it writes the summary to Err
// and returns nil if the answer is name, typed in full, else a *DeclinedError. given, from --confirm, answers in
// advance; it must be the name too, so that a command that was copied for another target is refused. Without a
// terminal to ask on, ConfirmName returns a *cmderr.UsageError that names the flag.
func (f *Factory) ConfirmName(ctx context.Context, given, name string, summary Summary) error {
	_, err := f.protected()
	switch {
	case err != nil:
		return err
	case given == name:
		return nil
	case given != "":
		return &cmderr.UsageError{Code: "confirmation_wrong", Detail: fmt.Sprintf("--confirm=%s does not match the target, which is %s", given, name)}
	case !f.CanAsk():
		return &cmderr.UsageError{Code: "confirmation_missing", Detail: fmt.Sprintf("this needs confirmation; without a terminal, pass --confirm=%s", words.Quote(name)), Try: f.again("--confirm=" + name)}
	}
	return f.ask(ctx, fmt.Sprintf("Type %q to continue: ", name), summary, func(answer string) bool { return answer == name })
}

// again returns the command line with one more flag, to be pasted.
func (f *Factory) again(flag string) []string {
	end := slices.Index(f.line, "--") // what follows it is no flag
	if end < 0 {
		end = len(f.line)
	}
	return []string{"tidalctl" + quoteWords(slices.Insert(slices.Clone(f.line), end, flag))}
}

// quoteWords returns the words of a command line as a shell needs them, each after a space.
func quoteWords(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return " " + words.Command(list...)
}

// CanAsk reports whether there is a terminal to ask on.
func (f *Factory) CanAsk() bool {
	return f.IO.InTTY && f.IO.ErrTTY && f.Env(envNoInput) == "" && f.Env("CI") == ""
}

// ask shows the summary, asks, and returns nil if the answer is a yes, else a *DeclinedError.
func (f *Factory) ask(ctx context.Context, question string, summary Summary, isYes func(string) bool) error {
	lines := summary(ctx)
	resume := waits.Mute(ctx)
	defer resume()
	if name := f.Selection().Name(); name != "" && !f.detached {
		lines = append([]string{"context " + name}, lines...)
	}
	for _, line := range lines {
		fmt.Fprintln(f.IO.Err, f.forTerminal(line))
	}
	fmt.Fprint(f.IO.Err, f.forTerminal(question))
	answer := make(chan string, 1)
	go func() { // ends with its line, or with the process
		line, _ := bufio.NewReader(f.IO.In).ReadString('\n')
		answer <- line
	}()
	select {
	case line := <-answer:
		if isYes(strings.TrimSpace(line)) {
			return nil
		}
		return &DeclinedError{}
	case <-ctx.Done():
		fmt.Fprintln(f.IO.Err)
		return context.Cause(ctx)
	}
}

// protected returns the context if it is protected, or an error if the command line does not name it then.
func (f *Factory) protected() (*contexts.Context, error) {
	if f.detached {
		return nil, nil
	}
	c, err := f.Selection().Context()
	switch {
	case err != nil || c == nil || !c.Protected:
		return nil, err
	case f.flags.cluster.Context == "":
		return nil, &cmderr.UsageError{Code: "confirmation_missing", Detail: fmt.Sprintf("the context %s is protected: changes must name it on the command line; pass -c %[1]s", c.Name), Try: f.again("--context=" + c.Name)}
	}
	return c, nil
}

// MayChange returns the error of Confirm for a protected context that the command line does not name. A command calls it before it
// spends time on what it will ask about.
func (f *Factory) MayChange() error {
	_, err := f.protected()
	return err
}
