package ctl

// OnOwnCluster returns a factory like f, without a context, for a cluster that the command has started. Unless caFile is empty,
// the two files replace all credentials of f.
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
