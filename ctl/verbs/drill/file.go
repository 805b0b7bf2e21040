package drill

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/runbooks"
)

// isFile reports whether arg, which is not a built-in drill, is meant as a file name.
func isFile(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && !info.IsDir() || arg == iostreams.Standard || filepath.Ext(arg) != "" || strings.ContainsAny(arg, `/\`)
}

// readFile reads and validates the drill file at path, or standard input if path is "-".
func (o *drillOptions) readFile(path string) (runbooks.File, error) {
	data, dir, err := o.read(path)
	if err != nil {
		return runbooks.File{}, kit.BadArgument("cannot read the drill file: "+err.Error(), "tidalctl drill show leader-loss")
	}
	checked := map[string]error{} // A random drill repeats a few commands many times.
	file, err := runbooks.ParseFile(data, func(command string) error {
		if _, known := checked[command]; !known {
			checked[command] = o.checkCommand(command)
		}
		return checked[command]
	})
	switch {
	case err != nil && bytes.HasPrefix(data, []byte("#!")):
		return file, kit.BadArgument(path+" is a script, not a drill file; put commands after --", "tidalctl drill run -- "+path)
	case err != nil:
		return file, &cmderr.UsageError{Code: "bad_drill", Detail: path + ": " + err.Error(), Try: []string{"tidalctl drill show --help"}}
	}
	if dir != "" {
		file.Name = cmp.Or(file.Name, strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)))
	}
	file.Name = cmp.Or(file.Name, "drill")
	file.Dir, err = filepath.Abs(dir)
	if b := file.Local.Backup; b != "" {
		store, _ := backup.Split(b)
		file.Local.Backup = place.Here(file.Dir).Resolve(cmp.Or(store, ".")) + b[len(store):]
	}
	return file, err
}

// read returns a file's contents and its directory. dir is empty for a pipe.
func (o *drillOptions) read(path string) (data []byte, dir string, err error) {
	in, err := o.f.IO.Open(path)
	if err != nil {
		return nil, "", err
	}
	defer in.Close()

	if _, isRegular := in.Size(); isRegular && !strings.HasPrefix(path, "/dev/std") {
		dir = filepath.Dir(path)
	}
	data, err = io.ReadAll(io.LimitReader(in, runbooks.MaxFileBytes+1))
	return data, dir, err
}

// checkCommand returns an error if it can tell, without running line, that it cannot run.
func (o *drillOptions) checkCommand(line string) error {
	if action := localActionIn(line); action != "" && !o.Local && o.f.Env(local.EnvControl) == "" {
		return fmt.Errorf(`"tidalctl faults %s" needs a cluster that the drill has started; run it with --local`, action)
	}
	args, plain := runs.TidalctlArgs(line)
	if !plain {
		said, err := exec.Command("sh", "-n", "-c", line).CombinedOutput()
		if _, refused := errors.AsType[*exec.ExitError](err); refused {
			return errors.New("the shell cannot parse it: " + strings.TrimSpace(string(said)))
		}
		return err
	}
	streams, _, _ := iostreams.Test()
	return ctl.CheckLine(o.f.Fork(streams), o.f.Tree, args)
}

// checkMembers refuses a file whose placeholders need members that its local cluster will not have.
func (o *drillOptions) checkMembers(d runbooks.Runbook) error {
	if !o.Local {
		return nil
	}
	if err := o.files[d.Name].CheckMembers(cmp.Or(d.Local.Members, 3), d.Local.NonVoters); err != nil {
		return &cmderr.UsageError{Code: "bad_drill", Detail: d.Name + ": " + err.Error(), Try: []string{"tidalctl drill show --help"}}
	}
	return nil
}

// localActionIn returns the first local fault action in line, or an empty action if there is none.
func localActionIn(line string) local.Action {
	line = strings.Join(strings.Fields(line), " ") + " "
	faults := localFaults()
	if i := slices.IndexFunc(faults, func(x localFault) bool { return strings.Contains(line, "tidalctl faults "+string(x.action)+" ") }); i >= 0 {
		return faults[i].action
	}
	return ""
}

// commandsOf lists what a file runs, for the operator who confirms it.
func commandsOf(file runbooks.File) (lines []string) {
	if file.Load != "" {
		lines = append(lines, "  load: "+file.Load)
	}
	for _, p := range file.Probes {
		lines = append(lines, "  probe: "+p.Command)
	}
	for _, s := range file.Steps {
		if s.Command != "" {
			lines = append(lines, "  run: "+s.Command)
		}
		if s.Undo != "" {
			lines = append(lines, "  undo: "+s.Undo)
		}
	}
	return lines
}
