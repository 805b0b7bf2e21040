package check

import (
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

const withStore = "--set=backup.store=s3://b/p"

// policyFlags returns the flags that describe the agents' policy.
func policyFlags(t *testing.T, flags ...string) string {
	t.Helper()
	const common = "/usr/bin/tidalctl backup agent --name=tidal-backup --buckets-only --secret-dir=/run/tidal/bucket "
	command := strings.Join(podOf(t, "tidal-backup", flags...).Spec.Containers[0].Command, " ")
	policy, found := strings.CutPrefix(command, common)
	if !found {
		t.Fatalf("the agents run %q, want it to begin with %q", command, common)
	}
	return policy
}

// scheduled returns the flags of Helm for backups on a cron schedule.
func scheduled(schedule string) []string {
	return []string{withStore, "--set=backup.cron.enabled=true", "--set-literal=backup.cron.schedule=" + schedule}
}

func TestBackup_DeclaresThePolicyInTheValues(t *testing.T) {
	const cron, follower = "backup.cron.enabled=true", "backup.follower.enabled=true"
	for settings, want := range map[string]string{
		"backup.cron.enabled=false": "--no-store",
		cron:                        "--store=s3://b/p --follow=false --every=24h --at=02:00 --keep=14",
		cron + ",backup.cron.every=36h,backup.cron.keep=3":   "--store=s3://b/p --follow=false --every=24h --at=02:00 --keep=3",
		cron + ",backup.cron.schedule=,backup.cron.every=7d": "--store=s3://b/p --follow=false --every=7d --keep=14",
		cron + "," + follower:                                "--store=s3://b/p --follow=true --every=24h --at=02:00 --keep=14",
		follower + ",backup.cron.schedule=@monthly":          "--store=s3://b/p --follow=true --every=0 --keep=0",
		follower + ",backup.recipients={age1a,age1b}":        "--store=s3://b/p --follow=true --every=0 --keep=0 --recipient=age1a --recipient=age1b",
	} {
		if got := policyFlags(t, withStore, "--set="+settings); got != want {
			t.Errorf("with %s, the agents have %q, want %q", settings, got, want)
		}
	}
}

func TestBackup_ConvertsEvenSchedules(t *testing.T) {
	for schedule, want := range map[string]string{
		"09 08 * * ?":       "--every=24h --at=08:09",
		" 59  23 * * * ":    "--every=24h --at=23:59",
		"@daily":            "--every=24h --at=00:00",
		"@hourly":           "--every=1h --at=00:00",
		"15 */6 * * *":      "--every=6h --at=00:15",
		"0 14,2 * * *":      "--every=12h --at=02:00",
		"30 1-23/4 */1 * *": "--every=4h --at=01:30",
		"5/20 * * * *":      "--every=20m --at=00:05",
		"0 3 * * THU":       "--every=7d --at=thu,03:00",
		"0 2 * * 0":         "--every=7d --at=sun,02:00",
		"@weekly":           "--every=7d --at=sun,00:00",
	} {
		if got := policyFlags(t, scheduled(schedule)...); !strings.Contains(got, want) {
			t.Errorf("with the schedule %q, the agents have %q, want %q", schedule, got, want)
		}
	}
}

func TestBackup_RefusesOtherSchedules(t *testing.T) {
	for _, schedule := range []string{
		"0 2 * * 0,3", "0 2 * * 1-5", "0 2 1 * *", "0 2 */2 * *", "0 2 * 6 *", "@monthly", "0 */5 * * *", "0 2,12 * * *", "0 9-16 * * *",
		"*/45 * * * *", "0,30 2 * * *", "0 */12 * * 4", "60 2 * * *", "0 24 * * *", "*/0 * * * *", "x 2 * * *", "0 2 * *", "TZ=UTC 0 2 * * *",
	} {
		out, err := offline(t, append([]string{"template", "tidal", chart}, scheduled(schedule)...)...)
		if err == nil || !strings.Contains(out, "backup.cron.every to an interval") {
			t.Errorf("the schedule %q: %v, want an error with the step to take\n%.300s", schedule, err, out)
		}
	}
}

func TestBackup_RefusesWrongValues(t *testing.T) {
	for setting, want := range map[string]string{
		"backup.cron.every=weekly": "/backup/cron/every",
		"backup.cron.every=0h":     "/backup/cron/every",
		"backup.cron.every=367d":   "at most 366d",
		"backup.cron.every=8785h":  "at most 366d",
		"backup.cron.schedule=":    "backup.cron.every must be the interval",
		"backup.agents=0":          "need an agent",
	} {
		out, err := offline(t, "template", "tidal", chart, "--set="+options["cron"]+","+setting)
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want an error with %q", setting, err, want)
		}
	}
}

// Idle agents must not hold up helm --wait. Agents with a store must not start without the Secret that names its endpoint.
func TestBackup_RequiresSecretsOnlyForADeclaredStore(t *testing.T) {
	for settings, wantOptional := range map[string]bool{"backup.cron.enabled=false": true, options["cron"]: false, options["follower"]: false} {
		pod := podOf(t, "tidal-backup", "--set="+settings).Spec
		secrets := map[string]*bool{"the environment": pod.Containers[0].EnvFrom[0].SecretRef.Optional}
		for _, volume := range pod.Volumes {
			secrets[volume.Name] = volume.Secret.Optional
		}

		for name, optional := range secrets {
			if isOptional := optional != nil && *optional; isOptional != wantOptional {
				t.Errorf("with %s, the Secret for %s is optional: %t, want %t", settings, name, isOptional, wantOptional)
			}
		}
	}
}

func TestBackup_UsesTheKeyInTheValues(t *testing.T) {
	for settings, want := range map[string]string{options["cron"]: "nightly.key", options["follower"]: "backup.key"} {
		volumes := podOf(t, "tidal-backup", "--set=backup.cron.key=nightly.key,"+settings).Spec.Volumes
		keys := volumes[slices.IndexFunc(volumes, func(v core.Volume) bool { return v.Name == "keys" })].Secret.Items
		if len(keys) != 1 || keys[0].Key != want {
			t.Errorf("with %s, the agents get %v, want only %s", settings, keys, want)
		}
	}
}

func TestBackup_HasAStandbyOnAnotherNode(t *testing.T) {
	var agents apps.Deployment
	decode(t, render(t, "tidal", "--show-only=templates/backup.yaml"), &agents)

	isSpread := slices.ContainsFunc(agents.Spec.Template.Spec.TopologySpreadConstraints, func(c core.TopologySpreadConstraint) bool {
		return c.TopologyKey == core.LabelHostname && c.WhenUnsatisfiable == core.DoNotSchedule
	})
	if *agents.Spec.Replicas < 2 || !isSpread {
		t.Errorf("there are %d agents, on separate nodes: %t; want a standby on another node", *agents.Spec.Replicas, isSpread)
	}
}

func TestBackup_CanBeLeftOut(t *testing.T) {
	if strings.Contains(render(t, "tidal", "--set=backup.agents=0"), "kind: Deployment") {
		t.Error("with backup.agents=0, the chart still has a Deployment")
	}
}
