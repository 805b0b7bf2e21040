package kit

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
)

// Dirs returns access to the cluster directories.
func (f *Factory) Dirs() hostaccess.Directories {
	return hostaccess.Directories{Selection: f.Selection(), Client: f.Client, Note: f.Note}
}

// Hosts returns the command's access to the hosts, whose SSH connections are closed when the command ends. The flags
// must have been parsed.
func (f *Factory) Hosts() *hostaccess.Hosts {
	if f.hosts != nil {
		return f.hosts
	}

	f.hosts = &hostaccess.Hosts{
		IO:       f.IO,
		CanAsk:   f.CanAsk(),
		Note:     f.Note,
		Timeout:  f.Timeout(0),
		HasAgent: f.Env("SSH_AUTH_SOCK") != "",
		Endpoints: func() ([]string, error) {
			endpoints, _, err := f.Target()
			return endpoints, err
		},
		ClientAt: func(endpoints []string) (*client.Client, error) { return f.On(endpoints, f.IO).Client(0) },
	}
	f.AtExit(f.hosts.Close)
	return f.hosts
}

// ForDir returns a factory whose suggested commands target d's cluster. Suggestions normally use the current
// context, which may belong to a different cluster if d was given with --dir or has just been created.
func (f *Factory) ForDir(d *setup.Dir) *Factory {
	if name := f.Dirs().OtherContext(d); name != "" {
		return f.InContext(name)
	}
	return f
}

// MemberOf converts a status row to the cluster directory's member type.
func MemberOf(r api.Region) bundle.Member {
	return bundle.Member{Name: r.Name, HTTPAddr: r.HTTPAddr, GRPCAddr: r.GRPCAddr}
}

// SharedNames validates the subject alternative names given with flag, and returns them normalized and
// deduplicated.
func SharedNames(flag string, values []string) (names []string, _ error) {
	for _, value := range values {
		name, err := bundle.ParseSharedName(strings.TrimSpace(value))
		if err != nil {
			return nil, BadArgument(flag + ": " + err.Error())
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// RotationRefusal converts a *rotation.RefusedError to a *cmderr.RefusedError, and returns other errors
// unchanged.
func RotationRefusal(err error) error {
	refused, ok := errors.AsType[*rotation.RefusedError](err)
	if !ok {
		return err
	}

	e := &cmderr.RefusedError{Code: refused.Code, Detail: refused.Detail}
	if refused.Code == rotation.CodeMembersDiffer {
		e.Try = []string{"tidalctl doctor"}
	}
	return e
}
