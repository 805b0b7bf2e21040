package contexts

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// contextsVersion is the newest version of the file that this program reads.
const contextsVersion = 1

// contextsFile is the file of contexts, as the user writes it. An unknown field is an error: a misspelt "protected"
// would protect nothing.
type contextsFile struct {
	Version  int       `yaml:"version"`
	Current  string    `yaml:"current_context"`
	Contexts []Context `yaml:"contexts"`
}

// Context is a named cluster in the contexts file. Relative paths are resolved against the file's directory.
type Context struct {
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

// contextsPath returns the path of the contexts file, or an empty string if there is no home directory.
func contextsPath(env func(string) string) string {
	if path := env(EnvConfig); path != "" {
		return path
	}
	dir := env("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		if dir = env("HOME"); !filepath.IsAbs(dir) {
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
		return file, &cmderr.ConfigError{Where: path, Err: err}
	}
	var head struct {
		Version int `yaml:"version"`
	}
	if yaml.Unmarshal(raw, &head) == nil && head.Version > contextsVersion {
		return file, &cmderr.ConfigError{Where: path, Err: fmt.Errorf("version %d is newer than %d, the newest that this tidalctl reads; upgrade tidalctl", head.Version, contextsVersion)}
	}
	dec := yaml.NewDecoder(bytes.NewReader(raw))
	dec.KnownFields(true)
	if err := dec.Decode(&file); err != nil && !errors.Is(err, io.EOF) {
		return file, &cmderr.ConfigError{Where: path, Err: err}
	}
	for i := range file.Contexts {
		c := &file.Contexts[i]
		if c.Name == "" || len(c.Endpoints) == 0 {
			return file, &cmderr.ConfigError{Where: path, Err: fmt.Errorf("context %d (%q) needs a name and endpoints", i+1, c.Name)}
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

func (c contextsFile) names() []string {
	var names []string
	for _, c := range c.Contexts {
		names = append(names, c.Name)
	}
	return names
}

// Names returns the names in the contexts file that env specifies.
func Names(env func(string) string) ([]string, error) {
	file, err := readContexts(contextsPath(env))
	return file.names(), err
}
