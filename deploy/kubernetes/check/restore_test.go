package check

import (
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

// oldValues are those of a release that is restored: it has grown, pins its cluster id, and declares its backups.
const oldValues = "--set=replicas=5,nonVoters.enabled=true,config.cluster_id=9b7cf49731b6f6b68c595690dd58a792," +
	"config.membership.replace_grace=1m,backup.store=s3://b/old,backup.cron.enabled=true"

func TestRestore_CanOnlyCreateAClusterFromTheBackup(t *testing.T) {
	config := podOf(t, "tidal", oldValues, "--set="+options["restore"]).Annotations["tidal/config"]
	for text, want := range map[string]bool{"cluster_id": false, "bootstrap: manual": true, "replace_grace: 1m": true} {
		if strings.Contains(config, text) != want {
			t.Errorf("want %q in tidal.yaml: %t\n%s", text, want, config)
		}
	}
}

func TestRestore_NeedsNoSecretOfItsOwnToStartAPod(t *testing.T) {
	pod := podOf(t, "tidal", "--set="+options["restore"], "--set="+options["bucket-ca"]).Spec
	isOptional := func(optional *bool) bool { return optional != nil && *optional }

	for _, v := range pod.Volumes {
		if v.Secret != nil && v.Name != "keys" && !isOptional(v.Secret.Optional) {
			t.Errorf("the pod needs the Secret %s", v.Secret.SecretName)
		}
	}
	for _, from := range pod.InitContainers[0].EnvFrom {
		if !isOptional(from.SecretRef.Optional) {
			t.Errorf("the pod needs the Secret %s", from.SecretRef.Name)
		}
	}
	if slices.ContainsFunc(pod.Containers[0].VolumeMounts, func(m core.VolumeMount) bool { return m.Name == "identity" }) {
		t.Error("the member can read the identity")
	}
}

// Helm refuses to install an object that another release has.
func (c controlPlane) restoresBesideTheOldRelease(t *testing.T) {
	const namespace = "restore"
	c.addNamespace(t, namespace)
	install := func(release string, flags ...string) (string, error) {
		args := []string{"-n", namespace, "install", release, chart, "--no-hooks", oldValues, "--set=" + options["cert-manager"], "--set=" + options["monitoring"]}
		return c.try(t, "", "helm", append(args, flags...)...)
	}
	restore := "--set=" + options["restore"]

	if out, err := install("tidal"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := install("tidal-2", restore); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, release := range []string{"tidal", "tidal-2"} {
		c.await(t, "5", "-n", namespace, "get", "pdb", release, "-o=jsonpath={.status.expectedPods}")
	}

	// Two Certificates would overwrite each other's Secret.
	c.run(t, "", "kubectl", "-n", namespace, "create", "secret", "generic", "shared")
	c.run(t, "", "kubectl", "-n", namespace, "annotate", "secret", "shared", "cert-manager.io/certificate-name=tidal")
	if out, err := install("tidal-3", restore, "--set=tls.secretName=shared"); err == nil || !strings.Contains(out, "another tls.secretName") {
		t.Errorf("a release took over the old one's certificate: %v\n%s", err, out)
	}

	// The members would start from the old volumes, and ignore the backup.
	c.run(t, "", "helm", "-n", namespace, "uninstall", "tidal")
	if out, err := install("tidal", restore); err == nil || !strings.Contains(out, "data-tidal-0") {
		t.Errorf("a restore was installed over old volumes: %v\n%s", err, out)
	}
}
