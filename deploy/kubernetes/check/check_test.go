// Package check tests the chart and the plain manifests with kustomize, Helm and a control plane. It is a module of its
// own, so that Tidal does not depend on the libraries of Kubernetes.
package check

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// manifests is what kubectl apply -k sends.
type manifests struct {
	services   map[string]core.Service
	configs    map[string]core.ConfigMap
	members    apps.StatefulSet
	disruption policy.PodDisruptionBudget
	backup     apps.Deployment
	monitor    monitoring.PodMonitor
	rule       monitoring.PrometheusRule
	network    networking.NetworkPolicy

	nonVoters          apps.StatefulSet
	nonVoterDisruption policy.PodDisruptionBudget
}

// build runs kustomize, with everything that can be added or with nothing of it, and decodes each object. A field that its
// type does not have is an error. So is a Namespace: kubectl delete -k would delete the data with it.
func build(t *testing.T, all bool) manifests {
	t.Helper()
	files := filesys.MakeFsInMemory()
	names, err := filepath.Glob("../*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	components, err := filepath.Glob("../*/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(names, components...) {
		text, err := os.ReadFile(name)
		if all {
			text = bytes.ReplaceAll(text, []byte("\n  # - "), []byte("\n  - "))
		}
		if err == nil {
			err = files.WriteFile(strings.TrimPrefix(name, ".."), text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	objects, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, ".")
	if err != nil {
		t.Fatal(err)
	}
	m := manifests{services: map[string]core.Service{}, configs: map[string]core.ConfigMap{}}
	for _, o := range objects.Resources() {
		text, err := o.AsYAML()
		if err != nil {
			t.Fatal(err)
		}
		var service core.Service
		var config core.ConfigMap
		into := map[string]any{
			"v1 Service": &service, "v1 ConfigMap": &config,
			"apps/v1 StatefulSet": &m.members, "policy/v1 PodDisruptionBudget": &m.disruption,
			"apps/v1 Deployment": &m.backup, "networking.k8s.io/v1 NetworkPolicy": &m.network,
			"monitoring.coreos.com/v1 PodMonitor": &m.monitor, "monitoring.coreos.com/v1 PrometheusRule": &m.rule,
		}[o.GetApiVersion()+" "+o.GetKind()]
		if o.GetName() == "tidal-non-voter" && o.GetKind() != "Service" {
			into = map[string]any{"StatefulSet": &m.nonVoters, "PodDisruptionBudget": &m.nonVoterDisruption}[o.GetKind()]
		}
		if into == nil {
			t.Fatalf("%s %s is not expected here", o.GetApiVersion(), o.GetKind())
		}
		if err := yaml.UnmarshalStrict(text, into); err != nil {
			t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
		}
		if o.GetNamespace() != "tidal" {
			t.Errorf("%s %s is in namespace %q", o.GetKind(), o.GetName(), o.GetNamespace())
		}
		m.services[service.Name], m.configs[config.Name] = service, config
	}
	return m
}

// Objects refer to each other by names and labels, which no type checks.
func TestManifests_FitTogether(t *testing.T) {
	if plain := build(t, false); len(plain.members.Spec.Template.Spec.InitContainers) > 0 || plain.backup.Name == "" {
		t.Error("by default, the members restore a backup, or the backup agents are missing")
	}
	m := build(t, true)
	pod := m.members.Spec.Template
	tidald := pod.Spec.Containers[0]
	selects := func(what string, selector map[string]string) {
		for k, v := range selector {
			if pod.Labels[k] != v {
				t.Errorf("%s selects %s=%s, which the pods do not have", what, k, v)
			}
		}
		if len(selector) == 0 {
			t.Errorf("%s selects nothing", what)
		}
	}
	selects("the StatefulSet", m.members.Spec.Selector.MatchLabels)
	selects("the disruption budget", m.disruption.Spec.Selector.MatchLabels)
	for _, c := range pod.Spec.TopologySpreadConstraints {
		selects("the spread over "+c.TopologyKey, c.LabelSelector.MatchLabels)
	}
	port := func(what, name string) {
		if !slices.ContainsFunc(tidald.Ports, func(p core.ContainerPort) bool { return p.Name == name }) {
			t.Errorf("%s names port %q, which the container does not have", what, name)
		}
	}
	for _, name := range []string{"tidal", "tidal-reads", "tidal-peers"} {
		s := m.services[name]
		selects("Service "+name, s.Spec.Selector)
		for _, p := range s.Spec.Ports {
			port("Service "+name, p.TargetPort.StrVal)
		}
	}
	port("the readiness probe", tidald.ReadinessProbe.HTTPGet.Port.StrVal)
	port("the liveness probe", tidald.LivenessProbe.HTTPGet.Port.StrVal)
	if name := m.members.Spec.ServiceName; m.services[name].Spec.ClusterIP != core.ClusterIPNone || !m.services[name].Spec.PublishNotReadyAddresses {
		t.Errorf("Service %s must be headless and name members that are not ready yet", name)
	}
	volumes := map[string]bool{}
	for _, c := range m.members.Spec.VolumeClaimTemplates {
		volumes[c.Name] = true
	}
	for _, v := range pod.Spec.Volumes {
		volumes[v.Name] = true
		isRequiredConfigMap := v.ConfigMap != nil && v.ConfigMap.Optional == nil
		if isRequiredConfigMap && m.configs[v.ConfigMap.Name].Data["tidal.yaml"] == "" {
			t.Errorf("volume %s: ConfigMap %s has no tidal.yaml", v.Name, v.ConfigMap.Name)
		}
	}
	for _, c := range append(pod.Spec.InitContainers, tidald) {
		if c.Image != tidald.Image {
			t.Errorf("%s runs image %s, want %s", c.Name, c.Image, tidald.Image)
		}
		for _, v := range c.VolumeMounts {
			if !volumes[v.Name] {
				t.Errorf("%s: there is no volume %s for %s", c.Name, v.Name, v.MountPath)
			}
		}
	}
	agents := m.backup.Spec.Template
	for k, v := range m.members.Spec.Selector.MatchLabels {
		if agents.Labels[k] == v {
			t.Errorf("the Services and the disruption budget select the backup agents: %s=%s", k, v)
		}
	}
	if image := agents.Spec.Containers[0].Image; image != tidald.Image {
		t.Errorf("the backup agents run image %s, want %s", image, tidald.Image)
	}
	if !strings.Contains(tidald.Image, ":") || strings.HasSuffix(tidald.Image, ":latest") {
		t.Errorf("image %s has no version", tidald.Image)
	}
}
