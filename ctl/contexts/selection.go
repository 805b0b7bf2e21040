package contexts

import (
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/api"
)

// Flags holds the global flags that select a cluster.
type Flags struct {
	Context   string   // -c
	Endpoints []string // --endpoint
}

// Selection is the cluster that one command line selects, and the credentials for it. It chooses a context on
// first use and keeps it, so the command stays with one cluster even if the contexts file changes.
type Selection struct {
	env   func(string) string
	flags *Flags

	// prefersHost is set by PreferHost.
	prefersHost bool

	// chosen caches the result of Context.
	chosen struct {
		once    sync.Once
		context *Context
		err     error
	}

	credentials credentialFiles
}

// Select returns the selection that env and flags make. It reads neither yet, so flags may be parsed later.
func Select(env func(string) string, flags *Flags) *Selection {
	return &Selection{env: env, flags: flags}
}

// Flags returns a copy of the flags as they were given.
func (s *Selection) Flags() Flags {
	return Flags{Context: s.flags.Context, Endpoints: slices.Clone(s.flags.Endpoints)}
}

// Context returns the context that the command uses, or nil if there is none. The caller must not modify it.
//
// -c takes precedence. Without it, endpoints from a flag or the environment override every context, so that one
// cluster's key is never sent to another. See contextOfAddresses for the exception.
func (s *Selection) Context() (*Context, error) {
	c := &s.chosen
	c.once.Do(func() { c.context, c.err = s.chooseContext() })
	return c.context, c.err
}

func (s *Selection) chooseContext() (*Context, error) {
	name := s.flags.Context
	if name == "" {
		if s.env(EnvEndpoints) != "" {
			return nil, nil
		}
		if len(s.flags.Endpoints) > 0 {
			return s.contextOfAddresses(), nil
		}
		name = s.env(EnvContext)
	}
	return s.contextNamed(name)
}

// contextNamed returns the named context. If name is empty, it returns the default context, or nil if there is none.
func (s *Selection) contextNamed(name string) (*Context, error) {
	file, err := readContexts(contextsPath(s.env))
	if err != nil {
		return nil, err
	}
	if host, err := s.hostContextFor(name, file); host != nil || err != nil {
		return host, err
	}

	if name == "" {
		name = file.Current
	}
	if name == "" {
		return nil, nil
	}

	i := slices.Index(file.names(), name)
	if i < 0 {
		return nil, &cmderr.NotFoundError{Kind: "context", Name: name, Nearest: api.Nearest(name, file.names()), Try: []string{"tidalctl help contexts"}}
	}
	return &file.Contexts[i], nil
}

// orEmpty returns the context in use, or the zero value if there is none or it cannot be read. The command
// reports that error when it creates a client.
func (s *Selection) orEmpty() Context {
	if c, _ := s.Context(); c != nil {
		return *c
	}
	return Context{}
}

// Name returns the name of the context in use, or an empty string if there is none.
func (s *Selection) Name() string { return s.orEmpty().Name }

// Protected reports whether the context in use is protected.
func (s *Selection) Protected() bool { return s.orEmpty().Protected }

// Backups returns the context's backup store, or an empty string if there is none.
func (s *Selection) Backups() string { return s.orEmpty().Backup }

// BackupRecipients returns the public keys for which the context's backups are encrypted, and the files that hold
// more keys. It fails if the contexts file is unusable, because that file might name recipients.
func (s *Selection) BackupRecipients() (keys, files []string, err error) {
	c, err := s.Context()
	if c == nil {
		return nil, nil, err
	}

	if c.BackupRecipientsFile != "" {
		files = []string{c.BackupRecipientsFile}
	}
	return c.BackupRecipients, files, err
}

// AuthorityFile returns the path of the command's CA file, or an empty string if it uses the system trust
// store.
func (s *Selection) AuthorityFile() (string, error) {
	_, err := s.Context()
	return s.setting(EnvCAFile), err
}

// setting returns the value of an environment variable. A context replaces all the variables for endpoints and
// credentials, including those that it leaves empty.
func (s *Selection) setting(name string) string {
	c, _ := s.Context() // The command reports the error when it creates a client.
	if c == nil {
		return s.env(name)
	}

	switch name {
	case EnvEndpoints:
		return strings.Join(c.Endpoints, ",")
	case EnvTokenFile:
		return c.TokenFile
	case EnvCAFile:
		return c.TLS.CAFile
	case EnvCertFile:
		return c.TLS.CertFile
	case EnvKeyFile:
		return c.TLS.KeyFile
	}
	return s.env(name)
}

// Where names the source of a variable's value for an error message: a field of the context, or the variable itself.
func (s *Selection) Where(variable string) string {
	if name := s.Name(); name != "" {
		return "context " + name + ", " + strings.ToLower(strings.TrimPrefix(variable, "TIDALCTL_"))
	}
	return variable
}

// PinnedArgs returns the flags that make another command in the same environment connect to the same cluster,
// even if the current context changes in the meantime.
func (s *Selection) PinnedArgs() []string {
	var args []string
	if name := s.Name(); name != "" {
		args = append(args, "-c", name)
	}

	endpoints, fromEnv := s.Endpoints()
	names, _ := Names(s.env) // Every command reports the error.
	if len(s.flags.Endpoints) == 0 && (fromEnv || len(names) == 0) {
		return args
	}

	for _, e := range endpoints {
		args = append(args, "--endpoint", e)
	}
	return args
}
