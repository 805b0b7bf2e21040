package check

import (
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

// bucketPods returns the pods that connect to a bucket: a backup agent's and a restoring member's.
func bucketPods(t *testing.T, setting string) []core.PodSpec {
	t.Helper()
	flags := []string{"--set=" + strings.Join([]string{options["cron"], options["follower"], options["restore"], setting}, ",")}
	return []core.PodSpec{
		podOf(t, "tidal-backup", flags...).Spec,
		podOf(t, "tidal", flags...).Spec,
	}
}

// caBundleOf returns the Secret and key that the container's AWS_CA_BUNDLE leads to, as SECRET/KEY. It returns
// the bare path if no Secret is mounted there.
func caBundleOf(pod core.PodSpec, container core.Container) string {
	i := slices.IndexFunc(container.Env, func(v core.EnvVar) bool { return v.Name == "AWS_CA_BUNDLE" })
	if i < 0 {
		return ""
	}
	path := container.Env[i].Value

	for _, mount := range container.VolumeMounts {
		for _, volume := range pod.Volumes {
			if volume.Name != mount.Name || volume.Secret == nil {
				continue
			}
			for _, item := range volume.Secret.Items {
				if mount.MountPath+"/"+item.Path == path {
					return volume.Secret.SecretName + "/" + item.Key
				}
			}
		}
	}
	return path
}

func TestChart_GivesTheCAToEveryContainerThatUsesTheBucket(t *testing.T) {
	for secret, want := range map[string]string{
		"private": "private/ca.crt",
		"":        "",
		"null":    "", // as after helm upgrade --reuse-values
	} {
		for _, pod := range bucketPods(t, "backup.caSecret="+secret) {
			for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
				if container.Name == "tidald" {
					continue
				}
				if got := caBundleOf(pod, container); got != want {
					t.Errorf("with caSecret=%s, the container %s trusts %q, want %q", secret, container.Name, got, want)
				}
			}
		}
	}
}
