package ctl

import (
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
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
	other.flags.context, other.flags.endpoints = name, nil
	return other
}

// ClusterFlags returns the flags that make another command in the same environment connect to f's cluster,
// even if the current context changes in the meantime.
func (f *Factory) ClusterFlags() []string {
	var flags []string
	if name := f.Context(); name != "" {
		flags = append(flags, "-c", name)
	}
	endpoints, fromEnv := f.endpoints()
	contexts, _ := f.ContextNames() // Every command reports the error.
	if len(f.flags.endpoints) == 0 && (fromEnv || len(contexts) == 0) {
		return flags
	}
	for _, e := range endpoints {
		flags = append(flags, "--endpoint", e)
	}
	return flags
}

// ContextNames returns the names in the contexts file.
func (f *Factory) ContextNames() ([]string, error) {
	file, err := readContexts(f.contextsPath())
	return file.names(), err
}

// Protected reports whether the context that the command uses is protected.
func (f *Factory) Protected() bool {
	c, _ := f.context() // clientOf returns the error
	return c != nil && c.Protected
}
