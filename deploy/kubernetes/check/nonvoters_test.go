package check

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// allMembers are the workloads whose pods are members of the cluster, in the order of manifests.selected.
var allMembers = []string{"tidal", "tidal-non-voter"}

// selected returns the sorted names of the workloads whose pods a selector matches.
func (m manifests) selected(t *testing.T, selector *meta.LabelSelector) (names []string) {
	t.Helper()
	s, err := meta.LabelSelectorAsSelector(selector)
	if err != nil {
		t.Fatal(err)
	}
	for name, pod := range map[string]core.PodTemplateSpec{
		m.members.Name: m.members.Spec.Template, m.nonVoters.Name: m.nonVoters.Spec.Template,
		m.backup.Name: m.backup.Spec.Template,
	} {
		if s.Matches(labels.Set(pod.Labels)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func TestNonVoters_AreOptional(t *testing.T) {
	if m := build(t, false); m.nonVoters.Name != "" || m.nonVoterDisruption.Name != "" {
		t.Error("the manifests contain the component non-voters, although it was not added")
	}
}

// A budget over both sets would let a lost non-voter block the drain of a voter's node, and a spread over both could put
// two voters on one node.
func TestNonVoters_AreSelectedApartFromTheVoters(t *testing.T) {
	m := build(t, true)
	for _, c := range []struct {
		set    apps.StatefulSet
		budget policy.PodDisruptionBudget
	}{{m.members, m.disruption}, {m.nonVoters, m.nonVoterDisruption}} {
		selectors := map[string]*meta.LabelSelector{"the StatefulSet": c.set.Spec.Selector, "the disruption budget": c.budget.Spec.Selector}
		for _, name := range []string{c.set.Name, c.set.Spec.ServiceName} {
			selectors["Service "+name] = &meta.LabelSelector{MatchLabels: m.services[name].Spec.Selector}
		}
		for _, spread := range c.set.Spec.Template.Spec.TopologySpreadConstraints {
			selectors["the spread over "+spread.TopologyKey] = spread.LabelSelector
		}
		for what, selector := range selectors {
			if got := m.selected(t, selector); !slices.Equal(got, []string{c.set.Name}) {
				t.Errorf("%s: %s selects %v, want only its own pods", c.set.Name, what, got)
			}
		}
	}
	avoid := m.nonVoters.Spec.Template.Spec.Affinity.PodAntiAffinity
	if len(avoid.RequiredDuringSchedulingIgnoredDuringExecution) > 0 {
		t.Error("a required anti-affinity is symmetric, so a non-voter would keep a voter from its node")
	}
	if got := m.selected(t, avoid.PreferredDuringSchedulingIgnoredDuringExecution[0].PodAffinityTerm.LabelSelector); !slices.Equal(got, []string{m.members.Name}) {
		t.Errorf("non-voters avoid the nodes of %v, want those of the voters", got)
	}
}

// Both sets have the same image, volumes and security settings.
func TestNonVoters_RunLikeTheVoters(t *testing.T) {
	m := build(t, true)
	voter, got := build(t, false).members.Spec.Template.Spec, m.nonVoters.Spec.Template.Spec // without the patch for a restore
	peers := m.services[m.nonVoters.Spec.ServiceName]

	want := *voter.DeepCopy()
	want.Affinity, want.TopologySpreadConstraints = got.Affinity, got.TopologySpreadConstraints
	args := want.Containers[0].Args
	for i := range args {
		args[i] = strings.Replace(args[i], "."+m.members.Spec.ServiceName, "."+peers.Name, 1)
	}
	want.Containers[0].Args = slices.Insert(args, slices.Index(args, "--seed=http://tidal:9500"), "--non-voter")
	want.Containers[0].ReadinessProbe.HTTPGet.Path = "/readyz" // They serve reads without a majority.

	// No quorum depends on them, so they stop without waiting.
	want.Containers[0].Lifecycle = nil
	want.TerminationGracePeriodSeconds = new(int64(60))

	if !reflect.DeepEqual(got, want) {
		t.Errorf("the pods of the non-voters are\n%+v\nwant\n%+v", got, want)
	}
	if !reflect.DeepEqual(m.nonVoters.Spec.VolumeClaimTemplates, m.members.Spec.VolumeClaimTemplates) {
		t.Error("the non-voters claim other volumes than the voters")
	}
	for own, other := range map[string]string{m.nonVoters.Name: m.members.Name, peers.Name: m.members.Spec.ServiceName} {
		got, want := m.services[own].Spec, m.services[other].Spec
		want.Selector = got.Selector
		if !reflect.DeepEqual(got, want) {
			t.Errorf("Service %s is %+v, want %+v", own, got, want)
		}
	}
}
