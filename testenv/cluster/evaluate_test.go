package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv"
)

// tasteEvents returns a file in which each of 300 users reads the items of one of 30 topics. With secret, the last fifth has
// only items that come up in a single second, so that a list can have one only if the replay has looked ahead.
func tasteEvents(secret bool) string {
	const events, users, topics, start = 3000, 300, 30, 1_700_000_000
	random := rand.New(rand.NewPCG(1, 2))
	var rows []string
	for i := range events {
		user := random.IntN(users)
		item := fmt.Sprintf("topic %d, item %d", user%topics, random.IntN(12))
		if secret && i >= events*4/5 {
			item = fmt.Sprint("flash ", i/10)
		}
		rows = append(rows, fmt.Sprintf("u%d,%q,%d\n", user, item, start+i/10*60))
	}
	random.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	return "user,item,time\n" + strings.Join(rows, "")
}

func TestEvaluate_FindsTheBetterListWithoutLookingAhead(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	tidalctl, tidald, temporary := Ctl(t), Binary(t), t.TempDir()
	type result struct {
		Trials   int `json:"trials"`
		Settings []struct {
			Lists []struct {
				List    string  `json:"list"`
				HitRate float64 `json:"hit_rate"`
			} `json:"lists"`
			BestLists []string `json:"best_lists"`
		} `json:"settings"`
		BestSettings map[string][]string `json:"best_settings"`
	}
	run := func(file string, flags ...string) (r result, said string, exit int) {
		cmd := exec.CommandContext(t.Context(), tidalctl, append([]string{"evaluate", "-", "-o", "json", "--trials", "100"}, flags...)...)
		cmd.Env = []string{"PATH=" + filepath.Dir(tidald), "TMPDIR=" + temporary, "HOME=" + temporary}
		cmd.Stdin = strings.NewReader(file)
		var errs strings.Builder
		cmd.Stderr = &errs
		out, err := cmd.Output()
		if err == nil {
			if err := json.Unmarshal(out, &r); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		return r, string(out) + errs.String(), cmd.ProcessState.ExitCode()
	}

	r, said, exit := run(tasteEvents(false), "--half-life", "7d,8d")
	if exit != 0 || r.Trials != 100 || len(r.Settings) != 2 {
		t.Fatalf("exit %d: %s", exit, said)
	}
	first := r.Settings[0]
	if first.Lists[0].HitRate < 0.5 || first.Lists[1].HitRate > 0.2 || slices.Contains(first.BestLists, "popular") || len(r.BestSettings["personal"]) != 2 {
		t.Errorf("want a personal list far above the popular one, and no winner among the half-lives: %s", said)
	}

	r, said, exit = run(tasteEvents(true))
	if exit != 0 {
		t.Fatalf("exit %d: %s", exit, said)
	}
	for _, l := range r.Settings[0].Lists {
		if l.HitRate > 0 {
			t.Errorf("the %s list knew items of the future: %s", l.List, said)
		}
	}

	for want, c := range map[string]struct {
		file  string
		flags []string
	}{
		"--user-column":      {file: "item,time\na,1700000000\n"},
		"nothing to predict": {file: "user,item\nu,a\nv,a\n"},
		"cannot evaluate":    {tasteEvents(false), []string{"--settings", `{"new_item_score":1}`}},
		"has no signal":      {tasteEvents(false), []string{"--settings", `{"signals":{"buy":{"weight":5}}}`}},
		"like_min_users":     {tasteEvents(false), []string{"--settings", `{"like_min_users":0}`}},
	} {
		if _, said, exit := run(c.file, c.flags...); exit != exitcode.Usage || !strings.Contains(said, want) {
			t.Errorf("exit %d, want 64 and %q: %s", exit, want, said)
		}
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
