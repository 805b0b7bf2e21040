package check

import (
	"reflect"
	"slices"
	"testing"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A cluster without the Prometheus Operator refuses its kinds, so the default must not contain them.
func TestMonitoring_IsOptional(t *testing.T) {
	if m := build(t, false); m.monitor.Name != "" || m.rule.Name != "" || m.network.Name != "" {
		t.Error("the manifests contain the component monitoring, although it was not added")
	}
}

func TestMonitoring_ScrapesTheMembers(t *testing.T) {
	m := build(t, true)
	if got := m.selected(t, &m.monitor.Spec.Selector); !slices.Equal(got, allMembers) {
		t.Errorf("the PodMonitor selects %v, want %v", got, allMembers)
	}
	endpoints := m.monitor.Spec.PodMetricsEndpoints
	if len(endpoints) != 1 || endpoints[0].Port == nil || *endpoints[0].Port != "metrics" {
		t.Errorf("the PodMonitor scrapes %+v, want the port metrics", endpoints)
	}
	if groups := m.rule.Spec.Groups; len(groups) == 0 || len(groups[0].Rules) == 0 {
		t.Error("the PrometheusRule has no alerts")
	}
}

// The policy closes every port that it does not name, so a new port of the container needs a decision here.
func TestNetworkPolicy_OpensEachPortToItsUsers(t *testing.T) {
	m := build(t, true)
	members := &m.network.Spec.PodSelector
	if got := m.selected(t, members); !slices.Equal(got, allMembers) {
		t.Errorf("the policy selects %v, want %v", got, allMembers)
	}
	if got := m.network.Spec.PolicyTypes; !slices.Equal(got, []networking.PolicyType{networking.PolicyTypeIngress}) {
		t.Errorf("the policy restricts %v; members must still reach DNS, each other and hubs", got)
	}
	got := map[string][]networking.NetworkPolicyPeer{}
	for _, rule := range m.network.Spec.Ingress {
		if len(rule.Ports) == 0 {
			t.Error("a rule opens all ports")
		}
		for _, p := range rule.Ports {
			got[p.Port.String()] = rule.From
		}
	}
	want := map[string][]networking.NetworkPolicyPeer{
		"http":    nil, // every client
		"grpc":    {{PodSelector: members}},
		"metrics": {{NamespaceSelector: &meta.LabelSelector{MatchLabels: map[string]string{core.LabelMetadataName: "monitoring"}}}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the policy admits %v, want %v", got, want)
	}
	for _, p := range m.members.Spec.Template.Spec.Containers[0].Ports {
		if _, open := got[p.Name]; !open {
			t.Errorf("the policy closes the port %s", p.Name)
		}
	}
}

// The API may require client certificates, which the kubelet does not have.
func TestProbes_AvoidThePortOfTheAPI(t *testing.T) {
	tidald := build(t, false).members.Spec.Template.Spec.Containers[0]
	for name, p := range map[string]*core.Probe{"startup": tidald.StartupProbe, "readiness": tidald.ReadinessProbe, "liveness": tidald.LivenessProbe} {
		if port := p.HTTPGet.Port.String(); port != "metrics" {
			t.Errorf("the %s probe uses the port %s, want metrics", name, port)
		}
	}
}
