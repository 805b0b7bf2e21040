package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

func install(t *testing.T, dir string, b *Bundle, group int) *Installation {
	t.Helper()
	in, err := Plan(dir, b, false)
	if err == nil {
		err = in.Apply(group)
	}
	if err != nil {
		t.Fatal(err)
	}
	return in
}

func edit(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte("edited"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestApply_GivesSecretsToTheServiceAlone(t *testing.T) {
	testenv.NeedsLinux(t, "modes of files")
	b, _ := example(t, 1)
	for group, want := range map[int]map[string]fs.FileMode{
		NoGroup:     {Authorities: 0o644, Certificate: 0o600, PeerKeys: 0o600, APIKeys: 0o600, OperatorKey: 0o600},
		os.Getgid(): {Authorities: 0o644, Certificate: 0o640, PeerKeys: 0o640, APIKeys: 0o640, OperatorKey: 0o600, Settings: 0o640},
	} {
		dir := t.TempDir()
		install(t, dir, b, group)
		for name, mode := range want {
			if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode() != mode {
				t.Errorf("%s for group %d: %v, %v; want %v", name, group, info, err, mode)
			}
		}
	}
}

func TestPlan_ChangesOnlyWhatTheBundleChanges(t *testing.T) {
	dir := t.TempDir()
	first, _ := example(t, 1)
	install(t, dir, first, NoGroup)
	edit(t, dir, Settings)

	second, _ := example(t, 2, Certificate, "renewed", Authorities, "both")
	in := install(t, dir, second, NoGroup)
	if !slices.Equal(in.Changed, []string{Authorities, Certificate}) || !slices.Equal(in.Kept, []string{Settings}) {
		t.Errorf("changed %q and kept %q", in.Changed, in.Kept)
	}
	if text, _ := os.ReadFile(filepath.Join(dir, Settings)); string(text) != "edited" {
		t.Errorf("the edited settings have become %q", text)
	}
	if again := install(t, dir, second, NoGroup); len(again.Changed) > 0 {
		t.Errorf("the same bundle changes %q again", again.Changed)
	}
}

func TestPlan_OverwritesNothingOfValueUnasked(t *testing.T) {
	dir := t.TempDir()
	installed, _ := example(t, 2)
	install(t, dir, installed, NoGroup)
	edit(t, dir, APIKeys)
	byHand := t.TempDir()
	edit(t, byHand, Settings)

	older, _ := example(t, 1)
	otherKeys, _ := example(t, 3, APIKeys, "more")
	otherMember, _ := example(t, 2)
	otherMember.Member.Name = "db2"
	otherInit, _ := example(t, 2)
	otherInit.Origin = "second"

	for _, c := range []struct {
		dir    string
		bundle *Bundle
		want   string
	}{
		{dir, older, CodeOlderBundle},
		{dir, otherKeys, CodeEditedFile},
		{dir, otherMember, CodeOtherMember},
		{dir, otherInit, CodeOtherMember},
		{byHand, installed, CodeEditedFile},
	} {
		_, err := Plan(c.dir, c.bundle, false)
		if conflict, ok := errors.AsType[*ConflictError](err); !ok || conflict.Code != c.want {
			t.Errorf("%+v: %v, want %s", c.bundle.Manifest, err, c.want)
		}
		if in, err := Plan(c.dir, c.bundle, true); err != nil || len(in.Changed) == 0 {
			t.Errorf("%+v with overwrite: %+v, %v", c.bundle.Manifest, in, err)
		}
	}
}

func TestApply_LetsTheContextShowACertificateIfItMust(t *testing.T) {
	for settings, want := range map[string]bool{"tls: {}": false, "tls: {require_client_cert: true}": true} {
		dir := t.TempDir()
		b, _ := example(t, 1, Settings, settings)
		install(t, dir, b, NoGroup)
		install(t, dir, b, NoGroup)
		if text, _ := os.ReadFile(filepath.Join(dir, ContextFile)); strings.Contains(string(text), Certificate) != want {
			t.Errorf("with %q, the context is\n%s", settings, text)
		}
	}
}

func TestMend_LetsTheServiceReadItsFilesAgain(t *testing.T) {
	testenv.NeedsLinux(t, "modes of files")
	dir := t.TempDir()
	b, _ := example(t, 1)
	install(t, dir, b, os.Getgid())
	settings, peerKeys := filepath.Join(dir, Settings), filepath.Join(dir, PeerKeys)
	if err := errors.Join(os.Chmod(dir, 0o700), os.Chmod(settings, 0o600), os.Chmod(peerKeys, 0o644), os.Chmod(filepath.Join(dir, APIKeys), 0o440)); err != nil {
		t.Fatal(err)
	}

	if mended, err := Mend(dir, os.Getgid()); err != nil || !slices.Equal(mended, []string{dir, peerKeys, settings}) {
		t.Errorf("Mend has changed %q: %v", mended, err)
	}
	for name, mode := range map[string]fs.FileMode{".": 0o755, Settings: 0o640, PeerKeys: 0o640, APIKeys: 0o440, OperatorKey: 0o600} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: %v, %v; want %v", name, info, err, mode)
		}
	}
}
