package contexts

import "strings"

// The environment variables that select a cluster and its credentials.
const (
	EnvEndpoints = "TIDALCTL_ENDPOINTS" // comma-separated
	EnvTokenFile = "TIDALCTL_TOKEN_FILE"
	EnvMemberKey = "TIDAL_API_KEY" // a variable of tidald
	EnvCAFile    = "TIDALCTL_CA_FILE"
	EnvCertFile  = "TIDALCTL_CERT_FILE"
	EnvKeyFile   = "TIDALCTL_KEY_FILE"
	EnvContext   = "TIDALCTL_CONTEXT"
	EnvConfig    = "TIDALCTL_CONFIG" // the contexts file
)

// Overriding returns the name of the variable in env that overrides current_context, or an empty string if none
// is set.
func Overriding(env func(string) string) string {
	for _, name := range []string{EnvEndpoints, EnvContext} {
		if env(name) != "" {
			return name
		}
	}
	return ""
}

// EnvAt returns an environment in which a command connects to endpoints with the credentials of s.
func (s *Selection) EnvAt(endpoints []string) func(string) string {
	return func(name string) string {
		if name == EnvEndpoints {
			return strings.Join(endpoints, ",")
		}
		return s.setting(name)
	}
}

// Environ is like EnvAt for a child process. It returns NAME=VALUE pairs for the endpoints and credentials.
func (s *Selection) Environ(endpoints []string) []string {
	env := s.EnvAt(endpoints)

	var pairs []string
	for _, name := range []string{EnvEndpoints, EnvTokenFile, EnvCAFile, EnvCertFile, EnvKeyFile} {
		pairs = append(pairs, name+"="+env(name))
	}
	return pairs
}
