package ctl

// OnOwnCluster returns a copy of f, without a context, for a cluster that the command has started. If caFile
// is not empty, caFile and tokenFile replace all of f's credentials.
func (f *Factory) OnOwnCluster(endpoints []string, caFile, tokenFile string) *Factory {
	var credentials map[string]string
	if caFile != "" {
		credentials = map[string]string{envCAFile: caFile, envTokenFile: tokenFile, envCertFile: "", envKeyFile: ""}
	}
	inherited := f.On(endpoints, f.IO).Env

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
