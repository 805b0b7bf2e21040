package ctl

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// contextsVersion is the newest version of the file that this program reads.
const contextsVersion = 1

// contextsFile is the file of contexts, as the user writes it. An unknown field is an error: a misspelt "protected"
// would protect nothing.
type contextsFile struct {
	Version  int              `yaml:"version"`
	Current  string           `yaml:"current_context"`
	Contexts []clusterContext `yaml:"contexts"`
}

// clusterContext is a cluster with a name. Relative paths begin at the directory of the file.
type clusterContext struct {
	Name      string   `yaml:"name"`
	Endpoints []string `yaml:"endpoints,flow"`
	TokenFile string   `yaml:"token_file,omitempty"`
	TLS       struct {
		CAFile   string `yaml:"ca_file,omitempty"`
		CertFile string `yaml:"cert_file,omitempty"`
		KeyFile  string `yaml:"key_file,omitempty"`
	} `yaml:"tls,omitempty"`
	Backup string `yaml:"backup,omitempty"` // the store of its backups

	// The public keys of age for which its backups are encrypted.
	BackupRecipients     []string `yaml:"backup_recipients,omitempty"`
	BackupRecipientsFile string   `yaml:"backup_recipients_file,omitempty"`

	// Protected: a change needs the name of the context on the command line.
	Protected bool `yaml:"protected,omitempty"`
}

// contextsPath returns the path of the file; empty: there is none.
func (f *Factory) contextsPath() string {
	if path := f.Env(envConfig); path != "" {
		return path
	}
	dir := f.Env("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		if dir = f.Env("HOME"); !filepath.IsAbs(dir) {
			return ""
		}
		dir = filepath.Join(dir, ".config")
	}
	return filepath.Join(dir, "tidalctl", "config.yaml")
}

// readContexts reads the file. A file that does not exist has no contexts.
func readContexts(path string) (file contextsFile, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return file, nil
	}
	if err != nil {
		return file, &ConfigError{path, err}
	}
	var head struct {
		Version int `yaml:"version"`
	}
	if yaml.Unmarshal(raw, &head) == nil && head.Version > contextsVersion {
		return file, &ConfigError{path, fmt.Errorf("version %d is newer than %d, the newest that this tidalctl reads; upgrade tidalctl", head.Version, contextsVersion)}
	}
	dec := yaml.NewDecoder(bytes.NewReader(raw))
	dec.KnownFields(true)
	if err := dec.Decode(&file); err != nil && !errors.Is(err, io.EOF) {
		return file, &ConfigError{path, err}
	}
	for i := range file.Contexts {
		c := &file.Contexts[i]
		if c.Name == "" || len(c.Endpoints) == 0 {
			return file, &ConfigError{path, fmt.Errorf("context %d (%q) needs a name and endpoints", i+1, c.Name)}
		}
		for _, p := range []*string{&c.TokenFile, &c.TLS.CAFile, &c.TLS.CertFile, &c.TLS.KeyFile, &c.BackupRecipientsFile} {
			if *p != "" && !filepath.IsAbs(*p) && !strings.Contains(*p, "://") {
				*p = filepath.Join(filepath.Dir(path), *p)
			}
		}
		c.Backup = place.Here(filepath.Dir(path)).Resolve(c.Backup)
	}
	return file, nil
}

// context returns the context that the command uses; nil: none. -c names it. Otherwise endpoints of a flag or of the
// environment take precedence over every context, so that no key of one cluster is sent to another; contextOfAddresses has the exception.
func (f *Factory) context() (*clusterContext, error) {
	c := &f.chosen
	c.once.Do(func() { c.context, c.err = f.chooseContext() })
	return c.context, c.err
}

func (f *Factory) chooseContext() (*clusterContext, error) {
	name := f.flags.context
	if name == "" {
		if f.Env(EnvEndpoints) != "" {
			return nil, nil
		}
		if len(f.flags.endpoints) > 0 {
			return f.contextOfAddresses(), nil
		}
		name = f.Env(envContext)
	}
	return f.contextNamed(name)
}

// contextNamed returns the context of a name or, if that is empty, the one that applies by default; nil: there is none.
func (f *Factory) contextNamed(name string) (*clusterContext, error) {
	file, err := readContexts(f.contextsPath())
	if err != nil {
		return nil, err
	}
	if host, err := f.hostContextFor(name, file); host != nil || err != nil {
		return host, err
	}
	if name == "" {
		name = file.Current
	}
	if name == "" {
		return nil, nil
	}
	i := slices.IndexFunc(file.Contexts, func(c clusterContext) bool { return c.Name == name })
	if i < 0 {
		return nil, &NotFoundError{Kind: "context", Name: name, Nearest: api.Nearest(name, file.names()), Try: []string{"tidalctl help contexts"}}
	}
	return &file.Contexts[i], nil
}

func (c contextsFile) names() []string {
	var names []string
	for _, c := range c.Contexts {
		names = append(names, c.Name)
	}
	return names
}

// setting returns a variable of the connection as the context has it, and others as the environment has them. What a
// context does not set is empty.
func (f *Factory) setting(name string) string {
	c, _ := f.context() // clientOf returns the error
	if c == nil {
		return f.Env(name)
	}
	switch name {
	case EnvEndpoints:
		return strings.Join(c.Endpoints, ",")
	case envTokenFile:
		return c.TokenFile
	case envCAFile:
		return c.TLS.CAFile
	case envCertFile:
		return c.TLS.CertFile
	case envKeyFile:
		return c.TLS.KeyFile
	}
	return f.Env(name)
}

// where says what sets a variable, for errors.
func (f *Factory) where(name string) string {
	if c, _ := f.context(); c != nil {
		return "context " + c.Name + ", " + strings.ToLower(strings.TrimPrefix(name, "TIDALCTL_"))
	}
	return name
}

// protected returns the context if it is protected, or an error if the command line does not name it then.
func (f *Factory) protected() (*clusterContext, error) {
	if f.detached {
		return nil, nil
	}
	c, err := f.context()
	switch {
	case err != nil || c == nil || !c.Protected:
		return nil, err
	case f.flags.context == "":
		return nil, &UsageError{Code: "confirmation_missing", Detail: fmt.Sprintf("the context %s is protected: changes must name it on the command line; pass -c %[1]s", c.Name), Try: f.again("--context=" + c.Name)}
	}
	return c, nil
}

// MayChange returns the error of Confirm for a protected context that the command line does not name. A command calls it before it
// spends time on what it will ask about.
func (f *Factory) MayChange() error {
	_, err := f.protected()
	return err
}

// Context returns the name of the context that the command uses; empty: none.
func (f *Factory) Context() string {
	c, _ := f.context() // clientOf returns the error
	if c == nil {
		return ""
	}
	return c.Name
}

// ContextInUse is Context with an error that says why there is none.
func (f *Factory) ContextInUse() (string, error) {
	c, err := f.context()
	switch {
	case err != nil:
		return "", err
	case c == nil:
		why := "the contexts file has no current_context"
		if len(f.flags.endpoints) > 0 || f.Env(EnvEndpoints) != "" {
			why = "--endpoint or " + EnvEndpoints + " takes precedence"
		}
		return "", &ActionError{What: "no context is in use", Err: errors.New(why), Exit: exitcode.NotFound, Try: []string{"tidalctl context list"}}
	}
	return c.Name, nil
}

// Backups returns the store that the context has for the backups of its cluster; empty: none.
func (f *Factory) Backups() string {
	c, _ := f.context() // clientOf returns the error
	if c == nil {
		return ""
	}
	return c.Backup
}

// BackupRecipients returns the public keys for which the context has its backups encrypted, and the files with more of them.
// The error reports a file of contexts that cannot be used, which may name some.
func (f *Factory) BackupRecipients() (keys, files []string, err error) {
	c, err := f.context()
	if c == nil {
		return nil, nil, err
	}
	if c.BackupRecipientsFile != "" {
		files = []string{c.BackupRecipientsFile}
	}
	return c.BackupRecipients, files, err
}
