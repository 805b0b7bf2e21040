package feeds

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/forward"
)

// webhookFlags holds the webhook flags of "feeds forward".
type webhookFlags struct {
	options            forward.WebhookOptions
	headers, variables []string
	set                *pflag.FlagSet
}

func (w *webhookFlags) addTo(flags *pflag.FlagSet) {
	o := &w.options
	w.set = pflag.NewFlagSet("webhook", pflag.ContinueOnError)
	w.set.StringVar(&o.URLFile, "url-file", "", "read the webhook URL from this `file` instead of an argument")
	w.set.StringArrayVar(&o.SecretFiles, "secret-file", nil, "read the signing secrets from this `file`, one per line")
	w.set.StringArrayVar(&w.headers, "header", nil, "send this `header`, like 'X-Team: search'; not for secrets")
	w.set.StringArrayVar(&o.HeaderFiles, "header-file", nil, "send the headers in this `file`, one per line")
	w.set.StringArrayVar(&w.variables, "header-env", nil, "send a header from the environment: `NAME=VARIABLE`")
	w.set.DurationVar(&o.Timeout, "request-timeout", forward.DefaultRequestTimeout, "how long the webhook or command may take per batch")
	w.set.IntVar(&o.BatchSize, "batch-size", forward.DefaultBatchSize, "maximum number of `changes` per batch")
	w.set.IntVar(&o.BatchBytes, "batch-bytes", forward.DefaultBatchBytes, "maximum `bytes` per batch, unless it contains a single change")
	flags.AddFlagSet(w.set)
}

// refuse returns an error if any webhook flag not listed in used was given, since a non-webhook target would
// ignore it. --secret-file is exempt for backward compatibility.
func (w *webhookFlags) refuse(used ...string) (err error) {
	w.set.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && flag.Name != "secret-file" && !slices.Contains(used, flag.Name) {
			err = fmt.Errorf("--%s is only for a webhook, and the target is not an http or https URL", flag.Name)
		}
	})
	return err
}

// variableName is stricter than the OS, so that a token passed by mistake as a variable name is not echoed in
// an error.
var variableName = regexp.MustCompile(`^[A-Z_][A-Z0-9_]*$`)

// target returns the webhook at a URL. env reads the environment.
func (w *webhookFlags) target(feed, url string, env func(string) string) (forward.Target, error) {
	o := w.options
	if err := w.checkLimits(); err != nil {
		return nil, err
	}
	o.Header = http.Header{}
	for _, line := range w.headers {
		name, value, err := forward.ParseHeader(line)
		if err != nil {
			return nil, fmt.Errorf("--header: %w", err)
		}
		if slices.Contains([]string{"Authorization", "Cookie"}, name) {
			return nil, fmt.Errorf("--header: %s is a secret, and other users on this machine can see the command line; use --header-file or --header-env", name)
		}
		o.Header.Add(name, value)
	}
	for _, pair := range w.variables {
		name, variable, ok := strings.Cut(pair, "=")
		value := strings.TrimSpace(env(variable))
		switch {
		case !ok || strings.Contains(name, ":") || value == "" && !variableName.MatchString(variable):
			return nil, errors.New("--header-env: expected a header name and an environment variable that is set, like Authorization=HOOK_AUTH")
		case value == "":
			return nil, fmt.Errorf("--header-env: the variable %s is empty or not set", variable)
		}
		name, value, err := forward.ParseHeader(name + ":" + value)
		if err != nil {
			return nil, fmt.Errorf("--header-env: %w", err)
		}
		o.Header.Add(name, value)
	}
	return forward.Webhook(feed, url, o)
}

// checkLimits refuses a limit of 0.
func (w *webhookFlags) checkLimits() error {
	o := w.options
	switch { // Package forward would treat 0 as the default.
	case o.Timeout == 0:
		return fmt.Errorf("--request-timeout %s: expected a positive duration", o.Timeout)
	case o.BatchSize == 0:
		return fmt.Errorf("--batch-size 0: expected 1 to %d", forward.MaxBatchSize)
	case o.BatchBytes == 0:
		return fmt.Errorf("--batch-bytes 0: expected 1 to %d", forward.MaxBatchBytes)
	}
	return nil
}
