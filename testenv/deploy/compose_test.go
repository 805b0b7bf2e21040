package deploy

import (
	"slices"
	"strings"
	"testing"
)

// composeService is a service of compose.yaml or restore.yaml.
type composeService struct {
	Command     []string
	Environment map[string]string
	Volumes     []string
	Profiles    []string
	User        string
	GroupAdd    []string `yaml:"group_add"`
	WorkingDir  string   `yaml:"working_dir"`
}

func (s composeService) isMember() bool {
	return len(s.Command) > 0 && s.Command[0] == "serve"
}

func composeServices(t *testing.T, name string) map[string]composeService {
	t.Helper()
	var doc struct{ Services map[string]composeService }
	decode(t, files+"container/"+name, &doc)
	return doc.Services
}

// hostVolume returns the volume that is the working directory of a service, as SOURCE:TARGET.
func (s composeService) hostVolume(t *testing.T) string {
	t.Helper()
	i := slices.IndexFunc(s.Volumes, func(volume string) bool { return strings.HasSuffix(volume, ":"+s.WorkingDir) })
	if i < 0 {
		t.Fatalf("the working directory %q is none of the writable volumes %q", s.WorkingDir, s.Volumes)
	}
	return s.Volumes[i]
}

func TestCompose_RunsTidalctlOnDemandWithEveryMember(t *testing.T) {
	t.Parallel()
	services := composeServices(t, "compose.yaml")
	tidalctl := services["tidalctl"]
	if len(tidalctl.Profiles) == 0 {
		t.Error("tidalctl has no profile, so docker compose up would start it")
	}

	endpoints := strings.Split(tidalctl.Environment["TIDALCTL_ENDPOINTS"], ",")
	for name, s := range services {
		if s.isMember() && !slices.Contains(endpoints, "http://"+name+":9500") {
			t.Errorf("the endpoints %q lack %s", endpoints, name)
		}
	}
}

func TestCompose_RestoresOneMemberFromTheDirectoryOfTidalctl(t *testing.T) {
	t.Parallel()
	services, restored := composeServices(t, "compose.yaml"), composeServices(t, "restore.yaml")
	tidalctl := services["tidalctl"]
	volume := tidalctl.hostVolume(t) + ":ro"
	if len(restored) != 1 {
		t.Errorf("%d services restore, want 1", len(restored))
	}

	for name, member := range restored {
		readsBackups := strings.HasPrefix(member.Environment["TIDAL_RESTORE"], tidalctl.WorkingDir+"/") && slices.Contains(member.Volumes, volume)
		hasGroup := len(member.GroupAdd) == 1 && strings.HasSuffix(tidalctl.User, ":"+member.GroupAdd[0])
		if !services[name].isMember() || !readsBackups || !hasGroup {
			t.Errorf("%s cannot restore the backups that %s saves in %s: %+v", name, tidalctl.User, volume, member)
		}
	}
}
