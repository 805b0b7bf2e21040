package check

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

// options are settings of the chart, each of which the API server must accept alone and with all others.
var options = map[string]string{
	"placement": "spread=preferred,nodeSelector.disk=ssd,tolerations[0].operator=Exists,priorityClassName=high,podLabels.team=feeds,podAnnotations.a=b",
	"account":   "serviceAccountName=default,runAsUser=1000",
	"affinity": "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].key=ssd," +
		"affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].operator=Exists," +
		"nonVoters.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=zone," +
		"nonVoters.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector.matchLabels.app=shop",
	"image":   "image.repository=registry.example:5000/tidal,image.tag=next,image.pullSecrets[0]=registry,image.digest=sha256:" + strings.Repeat("0", 64),
	"storage": "storage.size=1Ti,storage.className=fast,resources.limits.memory=8192Mi,resources.limits.cpu=4",
	"settings": "config.auth.rates.shop=100,config.shards.count=16,config.state.cache=1GiB,config.events.retain=1h30m,keysSecret=keys,env[0].name=TIDAL_LOG_FORMAT,env[0].value=json," +
		"extraVolumes[0].name=hub,extraVolumes[0].secret.secretName=hub,extraVolumeMounts[0].name=hub,extraVolumeMounts[0].mountPath=/run/hub",
	"service":      "service.type=LoadBalancer,service.annotations.a=b,readsService.type=NodePort,readsService.annotations.c=d",
	"own-secret":   "tls.enabled=true,tls.secretName=own,tls.clientSecretName=clients",
	"cert-manager": "tls.enabled=true,tls.certManager.enabled=true,tls.certManager.dnsNames[0]=tidal.example",
	"non-voters":   "nonVoters.enabled=true,nonVoters.nodeSelector.region=eu,nonVoters.tolerations[0].operator=Exists",
	"cron":         "backup.store=s3://b/new,backup.cron.enabled=true,backup.recipients[0]=age1abc",
	"follower":     "backup.store=s3://b/new,backup.follower.enabled=true",
	"restore":      "restore.from=s3://b/old@2026-12-25T14:02:59Z,restore.identitySecret=identity",
	"bucket-ca":    "backup.caSecret=bucket-ca",
	"monitoring":   "monitoring.enabled=true,monitoring.labels.release=prometheus,networkPolicy.enabled=true",
}

// combinations returns the flags of Helm for each option, for all together, and for those that exclude others.
func combinations() map[string][]string {
	all := map[string][]string{
		"default": nil,
		"five":    {"--set=replicas=5"},
		"auto":    {"--set=runAsUser=auto"},
		"one":     {"--set=replicas=1,initialMembers=1,spread=preferred,hooks.enabled=false"},
		"issuer":  {"--set=" + options["cert-manager"], "--set=tls.certManager.issuerRef.name=vault,tls.certManager.issuerRef.kind=ClusterIssuer"},
	}
	for name, settings := range options {
		all[name] = []string{"--set=" + settings}
		all["all"] = append(all["all"], "--set="+settings)
	}
	return all
}

// withHooks tells Helm about the API server's kinds, as Argo CD does. The chart has no hooks otherwise.
const withHooks = "--api-versions=batch/v1/Job"

// render returns the manifests of a release, with its hooks.
func render(t *testing.T, release string, flags ...string) string {
	t.Helper()
	out, err := offline(t, append([]string{"template", release, chart, "--namespace=tidal", withHooks}, flags...)...)
	if err != nil {
		t.Fatalf("helm template %s: %v\n%s", flags, err, out)
	}
	return out
}

func TestChart_PassesLint(t *testing.T) {
	for _, name := range []string{"default", "all"} {
		if out, err := offline(t, append([]string{"lint", "--strict", chart}, combinations()[name]...)...); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// Argo CD renders the chart again for each comparison, and would report every difference.
func TestChart_RendersTheSameEachTime(t *testing.T) {
	all := combinations()["all"]
	if first, second := render(t, "tidal", all...), render(t, "tidal", append(all, "--is-upgrade")...); first != second {
		t.Error("two renders of the same values differ")
	}
}

// podOf returns the template for the pods of a StatefulSet or a Job of the release tidal.
func podOf(t *testing.T, name string, flags ...string) core.PodTemplateSpec {
	t.Helper()
	for document := range strings.SplitSeq(render(t, "tidal", flags...), "\n---\n") {
		var workload struct {
			Metadata struct{ Name string }
			Spec     struct{ Template core.PodTemplateSpec }
		}
		decode(t, document, &workload)
		if workload.Metadata.Name == name && len(workload.Spec.Template.Spec.Containers) > 0 {
			return workload.Spec.Template
		}
	}
	t.Fatalf("with %s, the chart has no workload %s", flags, name)
	return core.PodTemplateSpec{}
}

func TestChart_RestartsMembersOnlyForTheirSettings(t *testing.T) {
	before := podOf(t, "tidal")
	if !reflect.DeepEqual(podOf(t, "tidal", "--set=replicas=5,nonVoters.enabled=true"), before) {
		t.Error("growing restarts the members")
	}
	if reflect.DeepEqual(podOf(t, "tidal", "--set=config.shards.count=16"), before) {
		t.Error("a new setting does not restart the members")
	}
}

func TestChart_SetsTheUserOfEveryPod(t *testing.T) {
	for value, want := range map[string]string{"1000670000": "1000670000", "null": "65532", "auto": ""} {
		out := render(t, "tidal", append(combinations()["all"], "--set=runAsUser="+value)...)
		pods := strings.Count(out, " containers:\n")
		if want == "" {
			pods = 0
		}

		for _, field := range []string{"runAsUser: ", "runAsGroup: ", "fsGroup: "} {
			if n := strings.Count(out, field+want); n != pods {
				t.Errorf("with runAsUser=%s, %d pods have %s%s, want %d", value, n, field, want, pods)
			}
		}
	}
}

// A hook that avoided the voters too would find no node in a cluster of three.
func TestChart_GivesAffinityToMembersOnly(t *testing.T) {
	flags := combinations()["all"]
	if a := podOf(t, "tidal", flags...).Spec.Affinity; a == nil || a.NodeAffinity == nil {
		t.Errorf("the voters have the affinity %v, want that of the values", a)
	}
	if a := podOf(t, "tidal-non-voter", flags...).Spec.Affinity; a == nil || a.PodAffinity == nil || a.PodAntiAffinity != nil {
		t.Errorf("the non-voters have the affinity %v, want only that of their own values", a)
	}
	if a := podOf(t, "tidal-after", flags...).Spec.Affinity; a != nil {
		t.Errorf("a hook has the affinity %v", a)
	}
}

// The kubelet first evicts the pods that use more than they request, and a member fills its caches up to the limit.
func TestChart_RequestsTheMemoryOfItsLimit(t *testing.T) {
	for flag, want := range map[string]string{
		"--set=replicas=3":                      "2Gi",
		"--set=resources.limits.memory=1Gi":     "1Gi",
		"--set=resources.limits.memory=8Gi":     "8Gi",
		"--set=resources.requests.memory=512Mi": "512Mi",
	} {
		if got := podOf(t, "tidal", flag).Spec.Containers[0].Resources.Requests.Memory().String(); got != want {
			t.Errorf("with %s, a member requests %s, want %s", flag, got, want)
		}
	}
}

// Two releases can share a namespace.
func TestChart_NamesEverythingAfterTheRelease(t *testing.T) {
	// Paths, metrics and the names of the programs stay, and so does the group of the alerts.
	fixed := regexp.MustCompile(`#.*|/(etc|run|var/lib|tidaldb)/tidal|tidal(d|ctl|_|/config|\.yaml|\.example)|5000/tidal|- name: tidal$|summary: .*|job=~.*|\.tidal\b`)
	for line := range strings.SplitSeq(render(t, "x", append(combinations()["all"], "--set=fullnameOverride=orders")...), "\n") {
		if strings.Contains(fixed.ReplaceAllString(line, ""), "tidal") {
			t.Errorf("the release orders has the line %q", line)
		}
	}
}

// An overlay removes a limit with null, which the API server would take for zero.
func TestChart_LeavesOutResourcesThatAreNull(t *testing.T) {
	all := combinations()["all"]
	got := render(t, "tidal", append(all, "--set=resources.limits.cpu=null,resources.requests.memory=null,backup.resources.limits.cpu=null")...)
	if want := strings.ReplaceAll(render(t, "tidal", all...), "              cpu: 4\n", ""); got != want {
		t.Errorf("the manifests differ in more than the limit of processors:\n%s", got)
	}
}

func TestChart_RefusesWrongValues(t *testing.T) {
	for settings, want := range map[string]string{
		"replica=5":                                       "replica",
		"tls.enable=true":                                 "enable",
		"replicas=2":                                      "at least initialMembers",
		"replicas=three":                                  "/replicas",
		"storage.size=20GB":                               "/storage/size",
		"resources.limits.memory=2G":                      "/resources/limits/memory",
		"podAnnotations.tidal/config=x":                   "keeps tidal.yaml",
		"config.auth.rates.shop=1.5":                      "whole number",
		"resources.requests.memory=3Gi":                   "resources.requests.memory is 3Gi, but must be at most its limit, which is 2Gi",
		"resources.limits.cpu=400m":                       "resources.requests.cpu is 500m",
		"resources.requests.cpu=2,resources.limits.cpu=1": "resources.requests.cpu is 2",
		"backup.resources.limits.memory=100M":             "backup.resources.requests.memory is 128Mi",
		"resources.limits.cpu=0":                          "resources.requests.cpu is 500m",
		"resources.requests.memory=3E9":                   "resources.requests.memory is 3E9",
		"resources.requests.memory=1GB":                   "/resources/requests/memory",
		"runAsUser=0":                                     "/runAsUser",
		"affinity.nodeAfinity.a=b":                        "nodeAfinity",
		"config.tls.cert_file=x":                          "/config",
		`podLabels.app\.kubernetes\.io/name=db`:           "selects its pods",
		"config.state.cach=1GiB":                          "cach",
		"config.state.cache=1G":                           "/config/state/cache",
		"config.state.cache=1024":                         "/config/state/cache",
		"config.election.tick=100":                        "/config/election/tick",
		"fullnameOverride=no":                             "not a string in YAML",
		"fullnameOverride=7up":                            "must begin with a letter",
		"tls.certManager.enabled=true":                    "unless tls.enabled",
		"backup.cron.enabled=true":                        "backup.store is empty",
		"backup.store=/backups":                           "/backup/store",
	} {
		if out, err := offline(t, "template", "tidal", chart, "--set="+settings); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want an error with %q\n%.400s", settings, err, want, out)
		}
	}
}

// Server-side apply refuses a container that has a variable twice.
func TestChart_LetsEnvReplaceTheMemoryLimit(t *testing.T) {
	out := render(t, "tidal", "--set=env[0].name=GOMEMLIMIT,env[0].value=1GiB", "--show-only=templates/statefulset.yaml")
	if n := strings.Count(out, "name: GOMEMLIMIT"); n != 1 || !strings.Contains(out, "value: 1GiB") {
		t.Errorf("GOMEMLIMIT is set %d times, want once, to 1GiB", n)
	}
}

// helm upgrade --reuse-values takes the defaults of the former chart, which lack the values that were added since.
func TestChart_RendersWithoutLaterValues(t *testing.T) {
	if render(t, "tidal", "--set=serviceAccountName=null,runAsUser=null,affinity=null,nonVoters.affinity=null,readsService=null,backup.agents=null") != render(t, "tidal") {
		t.Error("the chart renders differently without the later values than with their defaults")
	}
}

// A key whose entries are all commented out is null, which makes Helm delete its default.
func TestChart_AcceptsEmptyMapsAndLists(t *testing.T) {
	values := t.TempDir() + "/values.yaml"
	write(t, values, `
config:
env:
extraVolumes:
extraVolumeMounts:
nodeSelector:
tolerations:
affinity:
podLabels:
podAnnotations:
image: {pullSecrets: }
service: {annotations: }
readsService: {annotations: }
tls: {certManager: {issuerRef: , dnsNames: }}
nonVoters: {nodeSelector: , tolerations: , affinity: }
backup: {recipients: }
monitoring: {labels: }
`)

	features := "--set=tls.enabled=true,tls.certManager.enabled=true,nonVoters.enabled=true,monitoring.enabled=true," +
		"backup.store=s3://b/new,backup.cron.enabled=true,restore.from=s3://b/old"
	for _, flags := range [][]string{nil, {features}} {
		if render(t, "tidal", append(flags, "--values="+values)...) != render(t, "tidal", flags...) {
			t.Errorf("with %q, the chart renders empty values differently from their defaults", flags)
		}
	}
}

// The members read the bucket for a restore, and the other pods for backups.
func TestChart_GivesEveryPodTheServiceAccount(t *testing.T) {
	out := render(t, "tidal", append(combinations()["all"], "--set=serviceAccountName=bucket")...)
	if pods, n := strings.Count(out, " containers:\n"), strings.Count(out, `serviceAccountName: "bucket"`); n != pods || n == 0 {
		t.Errorf("%d of %d pods have the account", n, pods)
	}
}

func TestChart_HasEveryValueInTheManual(t *testing.T) {
	page := read(t, "../../../docs/reference/chart.md")
	var check func(prefix string, values map[string]any)
	check = func(prefix string, values map[string]any) {
		for key, value := range values {
			children, _ := value.(map[string]any)
			switch {
			case strings.Contains(page, "`"+prefix+key+"`") && (len(children) == 0 || key == "resources"):
			case len(children) > 0:
				check(prefix+key+".", children)
			default:
				t.Errorf("the manual lacks the value %s%s", prefix, key)
			}
		}
	}
	var values map[string]any
	decode(t, read(t, chart+"/values.yaml"), &values)
	check("", values)
}
