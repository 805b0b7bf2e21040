package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestOf_IsTheWorstOfAllFindings(t *testing.T) {
	t.Parallel()
	s := scenes.Status(scenes.Members(3), 0)
	if v := verdict.OfStatus(s); v.Level != api.HealthOK || !v.Healthy || !v.AcceptsWrites || v.CanLose != 1 || v.Next.Kind != "" {
		t.Errorf("a calm cluster: %+v", v)
	}
	noBackup := doctor.Backups{Store: "/backups"}
	v := verdict.Of(doctor.Input{Status: s, Backups: noBackup})
	if v.Level != verdict.Attention || !v.Healthy || v.Pages() || v.Next.Kind != verdict.Run || v.Next.Command != "tidalctl backup save /backups" {
		t.Errorf("without a backup: %+v", v)
	}
	scenes.Row(&s, "us-west").Upkeep = &api.Upkeep{ScrapeAgeMS: new(time.Hour.Milliseconds())}
	if v := verdict.OfStatus(s); v.Level != verdict.Attention || !v.Pages() || v.Next.Code != "not_measured" {
		t.Errorf("without scrapes: %+v", v)
	}
	scenes.Lose(&s, "ap-south", "timeout", 0)
	if v := verdict.Of(doctor.Input{Status: s, Backups: noBackup}); v.Level != api.HealthDegraded || v.Healthy || v.CanLose != 0 || v.Next.Code != "restarting" {
		t.Errorf("without a member: %+v", v)
	}
}

func TestOf_SaysWhenItIsTheViewOfAMinority(t *testing.T) {
	t.Parallel()
	s := scenes.Status(scenes.Members(3), 0)
	scenes.Lose(&s, "ap-south", "timeout", 0)
	if verdict.OfStatus(s).MinorityView {
		t.Error("two of three voters are taken for a minority")
	}
	scenes.Lose(&s, "us-west", "timeout", 0)
	if v := verdict.OfStatus(s); !v.MinorityView || v.AcceptsWrites || v.Next.Kind != verdict.Outside || !strings.Contains(v.Next.IfGone, "recover plan") {
		t.Errorf("one of three voters: %+v", v)
	}
}

// Each side of two clusters that have met names the members of the newer one, and the id of the original.
func TestNext_LeadsBackToTheOriginalCluster(t *testing.T) {
	t.Parallel()
	for _, original := range []bool{false, true} {
		s := scenes.Status([]string{"a", "b"}, 0)
		scenes.Row(&s, "a").Identity = &api.Identity{Others: []api.OtherCluster{{ClusterID: "theirs", Member: "x", Original: original}}}
		scenes.Because(&s, api.HealthCritical, api.ReasonOtherCluster, "a", "")
		members, id := []string{"x"}, s.ClusterID
		if original {
			members, id = []string{"a", "b"}, "theirs"
		}
		if next := verdict.OfStatus(s).Next; !slices.Equal(next.Members, members) || !strings.Contains(next.Text, "cluster_id: "+id) {
			t.Errorf("the other cluster is the original %t: %+v", original, next)
		}
	}
}

func TestNext_ExistsForEveryReason(t *testing.T) {
	t.Parallel()
	for _, x := range api.Explanations() {
		if !slices.Contains(x.About, api.AboutHealth) {
			continue
		}
		s := scenes.Status(scenes.Members(3), 0)
		scenes.Because(&s, api.HealthDegraded, x.Code, "us-west", "")
		if next := verdict.OfStatus(s).Next; next.Kind == "" || next.Command == "" {
			t.Errorf("there is no advice for %s", x.Code)
		}
	}
}

func TestRemedies_AreComplete(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, r := range verdict.Remedies() {
		unbounded := r.Kind == verdict.Wait && r.Within == 0 && r.Example == ""
		if seen[r.Code] || r.Symptom == "" || r.Action == "" || !strings.HasPrefix(r.Command, "tidalctl ") || unbounded {
			t.Errorf("%+v is there twice, or lacks a part", r)
		}
		seen[r.Code] = true
		// A narrow console cuts the text, whose end says when to run the command.
		if text := strings.NewReplacer("{members}", "ap-south", "{member}", "ap-south", "{value}", "").Replace(r.Text()); len(text) > 78 {
			t.Errorf("%q does not fit into 80 columns", text)
		}
	}
}
