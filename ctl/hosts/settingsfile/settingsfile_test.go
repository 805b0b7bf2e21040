package settingsfile

import (
	"strings"
	"testing"
)

const example = `# The settings.

members:
  - {name: "a", grpc_addr: "a:9600"}

# Why manual.
membership:
  bootstrap: manual # no second cluster

drills: {enabled: true}

# metrics:
#   bind: "127.0.0.1:9090"
`

func TestEdit_ChangesOnlyTheLinesOfItsBlock(t *testing.T) {
	for _, c := range []struct{ key, value, former, next string }{
		{"membership.bootstrap", "auto", "bootstrap: manual #", "bootstrap: auto #"},
		{"membership.bootstrap", "manual", "", ""},
		{"membership.join_wait", "9s", "cluster\n", "cluster\n  join_wait: 9s\n"},
		{"drills.max_duration", "1m", "true}", "true, max_duration: 1m}"},
		{"drills.enabled", "", "drills: {enabled: true}\n", ""},
		{"shards.copies", "", "", ""},
		{"auth.rates.shop.v2", "100", "9090\"\n", "9090\"\n\nauth:\n  rates:\n    shop.v2: 100\n"},
		{"http.cors_origins", "[https://a.example]", "9090\"\n", "9090\"\n\nhttp:\n  cors_origins: ['https://a.example']\n"},
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			text := []byte(strings.ReplaceAll(example, "\n", newline))
			got, err := Unset(text, c.key)
			if c.value != "" {
				got, err = Set(text, c.key, c.value)
			}

			want := strings.ReplaceAll(strings.Replace(example, c.former, c.next, 1), "\n", newline)
			if err != nil || string(got) != want {
				t.Errorf("%s=%s: %v\n%s\nwant\n%s", c.key, c.value, err, got, want)
			}
		}
	}
}

func TestSet_RefusesWhatIsNoSetting(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"members.a", "1", "members is not a block"},
		{"drills..enabled", "true", "invalid setting name"},
		{"drills.enabled", "[true", "not YAML"},
		{"drills.enabled", "# nothing", "is empty"},
	} {
		if _, err := Set([]byte(example), c.key, c.value); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s=%s: %v, want %q", c.key, c.value, err, c.want)
		}
	}
}

func FuzzSet(f *testing.F) {
	f.Add(example, "7")
	f.Add(`{"members": [], "shards": {"count": 4}}`, "[a, b]")
	f.Add("shards:\n# copies: 1\nother: &x 1", `"a: b"`)
	f.Fuzz(func(t *testing.T, text, value string) {
		got, err := Set([]byte(text), "shards.copies", value)
		if err != nil {
			return
		}

		before, _ := values([]byte(text))
		after, readable := values(got)
		if _, has := after["shards"]; !readable || !has {
			t.Fatalf("the result is\n%s", got)
		}
		for key := range before {
			if _, stays := after[key]; !stays {
				t.Errorf("%q is lost in\n%s", key, got)
			}
		}
	})
}
