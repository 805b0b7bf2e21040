package ctl

import "github.com/tidaldb/tidal/ctl/contexts"

// OnOwnCluster returns a copy of f, without a context, for a cluster that the command has started. If caFile
// is not empty, caFile and tokenFile replace all of f's credentials.
func (f *Factory) OnOwnCluster(endpoints []string, caFile, tokenFile string) *Factory {
	var credentials map[string]string
	if caFile != "" {
		credentials = map[string]string{contexts.EnvCAFile: caFile, contexts.EnvTokenFile: tokenFile, contexts.EnvCertFile: "", contexts.EnvKeyFile: ""}
	}
	inherited := f.Selection().EnvAt(endpoints)

	other := f.InContext("")
	other.format = f.format
	other.Env = func(name string) string {
		if value, replaced := credentials[name]; replaced {
			return value
		}
		return inherited(name)
	}
	return other
}
