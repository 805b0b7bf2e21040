//go:build soak && linux

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// root is the repository, seen from this package.
const root = "../.."

const version = "1.2.3"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs a command in dir with further variables, and returns its output.
func run(t testing.TB, dir string, env []string, command ...string) string {
	t.Helper()
	var complaints strings.Builder
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, slices.Concat(os.Environ(), []string{"NO_COLOR=1"}, env), &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &complaints)
	}
	return string(out)
}

func write(t testing.TB, file, text string) {
	t.Helper()
	must(t, os.WriteFile(file, []byte(text), 0o600))
}

// installation is the project of a user, outside the checkout, that has both packages.
type installation struct {
	sources string // the copy in which the packages were built, with the tools of the TypeScript package
	tarball string // the TypeScript package
	project string
	python  string // the interpreter of the project's virtual environment
}

// install builds the packages, installs them, and checks the types of the tests and the documents against the tarball.
func install(t testing.TB) installation {
	t.Helper()
	if err := exec.Command("python3", "-c", "import gunicorn, hatchling, httpx, mypy, numpy").Run(); err != nil {
		t.Fatalf("python3 lacks the packages of ctl/client/python/requirements-dev.txt (%v); `.ci/run libraries` installs them", err)
	}

	packages := t.TempDir()
	in := installation{sources: filepath.Join(t.TempDir(), "ctl", "client"), project: t.TempDir()}
	run(t, root, nil, "deploy/release/clients.sh", version, packages, in.sources)

	in.python = virtualEnvironment(t, filepath.Join(packages, "tidaldb-"+version+"-py3-none-any.whl"))
	write(t, filepath.Join(in.project, "package.json"), `{"private": true, "type": "module"}`)
	in.tarball = filepath.Join(packages, "tidaldb-"+version+".tgz")
	run(t, in.project, nil, "npm", "install", "--offline", "--no-audit", in.tarball)

	must(t, os.CopyFS(in.project, os.DirFS("drivers")))
	must(t, os.CopyFS(in.project, os.DirFS("apps/python")))
	in.extractExamples(t)
	tests, err := filepath.Glob(filepath.Join(in.sources, "typescript", "test", "*.ts"))
	must(t, err)
	run(t, in.project, nil, slices.Concat([]string{"cp"}, tests, []string{"."})...)

	programs, err := filepath.Glob(filepath.Join(in.project, "*.ts"))
	must(t, err)
	tools := filepath.Join(in.sources, "typescript", "node_modules")
	tsc := []string{
		filepath.Join(tools, ".bin", "tsc"), "--strict", "--noUncheckedIndexedAccess", "--exactOptionalPropertyTypes", "--skipLibCheck",
		"--module", "nodenext", "--target", "es2026", "--typeRoots", filepath.Join(tools, "@types"), "--types", "node", "--noEmit",
	}
	run(t, in.project, nil, slices.Concat(tsc, programs)...)
	return in
}

// virtualEnvironment installs a requirement in a new environment, and returns its interpreter. The dependencies are those of the
// python3 on PATH, so that pip needs no registry.
func virtualEnvironment(t testing.TB, requirement string) string {
	t.Helper()
	dir := t.TempDir()
	python := filepath.Join(dir, "bin", "python3")
	run(t, dir, nil, "python3", "-m", "venv", "--without-pip", dir)

	packagesOf := func(interpreter string) string {
		return strings.TrimSpace(run(t, dir, nil, interpreter, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))"))
	}
	write(t, filepath.Join(packagesOf(python), "dependencies.pth"), packagesOf("python3")+"\n")
	run(t, dir, nil, python, "-m", "pip", "install", "--quiet", "--no-index", "--no-build-isolation", "--disable-pip-version-check", requirement)
	return python
}
