package ctl

import (
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/contexts"
)

// Fork returns a factory for another command line in the same environment, with streams of its own.
func (f *Factory) Fork(io *iostreams.Streams) *Factory {
	return &Factory{IO: io, Env: f.Env, Build: f.Build, Transport: f.Transport, ReportWaits: f.ReportWaits, trace: f.trace}
}

// InContext returns a copy of f that uses the named context.
func (f *Factory) InContext(name string) *Factory {
	other := f.Fork(f.IO)
	other.flags, other.asking, other.format = f.flags, f.asking, output.Format{Name: output.Table}
	other.effects = f.effects
	other.anyRelease = f.anyRelease
	other.flags.cluster = contexts.Flags{Context: name}
	return other
}

// AtHost returns a factory for the member whose bundle is in dir, regardless of flags and the environment.
func (f *Factory) AtHost(dir string) *Factory {
	other := f.Fork(f.IO)
	other.Env = contexts.HostEnv(dir)
	return other
}
