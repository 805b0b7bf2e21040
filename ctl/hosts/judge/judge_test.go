package judge

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// passes stands for no refusal.
const passes Reason = 0

// The contents of a file of API keys. After the revocation, the file is the same as before the key was added.
const (
	withoutKey = "operator operate 0123456789abcdef0001\n"
	withKey    = withoutKey + "contractor operate 0123456789abcdef0002\n"
)

// The history of the cluster is first, added, revoked. A current copy of the directory makes next, and one from before the revocation
// makes forked.
var (
	first   = version(1, "first")
	added   = version(2, "first", "added")
	revoked = version(3, "first", "added", "revoked")
	next    = version(4, "first", "added", "revoked", "next")
	forked  = version(9, "first", "added", "forked")

	noEdition = edition.Version{}
)

// version returns the last of some editions, which replaces the others.
func version(serial uint64, editions ...string) edition.Version {
	last := len(editions) - 1
	return edition.Version{Serial: serial, Lineage: edition.Lineage{Edition: editions[last], Replaces: editions[:last]}}
}

// released returns the version of a bundle that 0.4.0 has written with some keys.
func released(serial uint64, keys string) edition.Version {
	return edition.Version{Serial: serial, Inferred: true, Lineage: edition.Lineage{Edition: "hash of " + keys, Earlier: serial}}
}

// upgraded returns the first edition of a directory whose last bundles 0.4.0 has written.
func upgraded(from edition.Version) edition.Version {
	return edition.Version{Serial: from.Serial + 1, Lineage: edition.Lineage{Edition: "upgraded"}.After(from.Lineage)}
}

func setOf(keys string) credential.Set { return credential.Parse(nil, nil, []byte(keys)) }

func contractor() (ids []string) {
	for _, grant := range setOf(withKey).Beyond(setOf(withoutKey)) {
		ids = append(ids, grant.ID)
	}
	return ids
}

func bundle(v edition.Version, keys string) Bundle {
	return Bundle{Name: "this bundle", Version: v, Credentials: setOf(keys)}
}

// imported returns a directory that has its keys from the bundles of 0.4.0.
func imported(keys string) Bundle {
	b := bundle(upgraded(released(2, keys)), keys)
	b.Imported = contractor()
	return b
}

// onHost returns the case of a bundle on a host that has a version without the key, and remembers some revocations.
func onHost(b Bundle, installed edition.Version, remembers []string) Case {
	gains := b.Credentials.Beyond(setOf(withoutKey))
	return Case{Purpose: Update, Bundle: b, Host: &Host{Dir: "/etc/tidal", Version: installed, Revoked: remembers, Gains: gains}}
}

func overwriting(c Case) Case {
	c.Overwrite = true
	return c
}

// member returns a voter that reports an edition and some keys.
func member(name string, v edition.Version, keys string) survey.Member {
	parsed, err := auth.ParseKeys([]byte(keys))
	if err != nil {
		panic(err)
	}
	return survey.Member{Name: name, Role: api.RoleVoter, HTTPAddr: name + ":9500", Edition: v.Edition, Setup: api.Setup{APIKeys: parsed.Describe("")}}
}

func among(purpose Purpose, b Bundle, members ...survey.Member) Case {
	return Case{Purpose: purpose, Bundle: b, Members: members}
}

func reasonOf(refusal *Refusal) Reason {
	if refusal == nil {
		return passes
	}
	return refusal.Reason
}

func TestJudge_Cases(t *testing.T) {
	current := member("a", revoked, withoutKey)
	behind := member("b", added, withKey)
	old := member("c", noEdition, withoutKey)
	oldWithKey := member("d", noEdition, withKey)
	silent := survey.Member{Name: "e", Err: errors.New("connection refused")}
	nonVoter := old
	nonVoter.Role = api.RoleNonVoter

	rejected := func(purpose Purpose) Case {
		return Case{Purpose: purpose, Bundle: bundle(first, withoutKey), SurveyErr: api.NewProblem(api.CodeUnauthorized, "unknown key")}
	}
	overNewerDirectory := func(members ...survey.Member) Case {
		c := among(Refresh, bundle(revoked, withoutKey), members...)
		c.NewerDirectory = "prod"
		return c
	}
	merged := bundle(first, withKey)
	merged.Merged = true
	hostOf040 := released(3, withoutKey)

	for _, row := range []struct {
		name string
		c    Case
		want Reason
	}{
		// A host with an edition.
		{"the installed bundle again", onHost(bundle(revoked, withoutKey), revoked, contractor()), passes},
		{"the next bundle", onHost(bundle(next, withoutKey), revoked, contractor()), passes},
		{"a revocation that is undone on purpose", onHost(bundle(next, withKey), revoked, contractor()), passes},
		{"an older bundle", onHost(bundle(added, withKey), revoked, contractor()), Older},
		{"the same edition from a copy that has counted less", onHost(bundle(version(2, "revoked"), withoutKey), revoked, nil), passes},
		{"a harmless bundle of an old copy", onHost(bundle(forked, withoutKey), revoked, contractor()), Outdated},
		{"that bundle with --overwrite", overwriting(onHost(bundle(forked, withoutKey), revoked, contractor())), passes},
		{"a revoked key with --overwrite", overwriting(onHost(bundle(added, withKey), revoked, contractor())), Outdated},
		{"a key that 0.4.0 may have revoked, with --overwrite", overwriting(onHost(bundle(forked, withKey), revoked, nil)), Outdated},
		{"a change by 0.4.0", onHost(bundle(released(9, withKey), withKey), revoked, nil), Outdated},
		{"the first bundle of 0.4.0", onHost(bundle(released(1, withKey), withKey), revoked, nil), Older},
		{"a harmless change by 0.4.0, with --overwrite", overwriting(onHost(bundle(released(9, withoutKey), withoutKey), revoked, nil)), Outdated},

		// A host that has had only bundles of 0.4.0.
		{"a new key by 0.4.0", onHost(bundle(released(4, withKey), withKey), hostOf040, nil), passes},
		{"a key that this host has seen revoked", onHost(bundle(released(4, withKey), withKey), hostOf040, contractor()), Outdated},
		{"a lower serial number", onHost(bundle(released(2, withKey), withKey), hostOf040, nil), Older},
		{"the same serial number with other files", onHost(bundle(released(3, withKey), withKey), hostOf040, nil), Outdated},
		{"the first edition", onHost(bundle(upgraded(hostOf040), withKey), hostOf040, contractor()), passes},
		{"the first edition after bundles that it missed", onHost(bundle(upgraded(released(5, withKey)), withKey), hostOf040, nil), passes},
		{"the first edition of an old copy", onHost(bundle(upgraded(released(2, withKey)), withKey), hostOf040, nil), Outdated},

		// Members with editions.
		{"a current directory", among(Write, bundle(next, withKey), current, behind), passes},
		{"an old directory", among(Write, bundle(added, withoutKey), behind, current), Outdated},
		{"an old directory while no member responds", among(Write, bundle(added, withKey), silent), passes},
		{"a host that was down for the life of the key", among(Update, bundle(added, withKey), current), Outdated},
		{"an old bundle on a new machine", among(NewHost, bundle(first, withoutKey), current), Outdated},
		{"a harmless bundle of 0.4.0 on a new machine", among(NewHost, bundle(released(1, withoutKey), withoutKey), current), passes},
		{"a harmless old bundle that joins", among(Join, bundle(first, withoutKey), current), passes},
		{"a join without a new key", among(Join, bundle(first, withoutKey), member("a", added, withKey)), Outdated},
		{"a revoked key that joins", among(Join, bundle(added, withKey), current), Outdated},
		{"the copy of a host that is behind", among(Refresh, bundle(first, withoutKey), current), Outdated},
		{"that copy for a new cluster", among(Inherit, bundle(first, withoutKey), current), Outdated},

		// Members without editions.
		{"a new key", among(Write, bundle(first, withKey), old), passes},
		{"a new key on their hosts", among(Update, bundle(first, withKey), old), passes},
		{"a new key on a new machine", among(NewHost, bundle(first, withKey), old), Unproven},
		{"a new key for a new member", among(AddMember, bundle(first, withKey), old, oldWithKey), Unproven},
		{"a key that only a non-voter lacks", among(AddMember, bundle(first, withKey), nonVoter, oldWithKey), passes},
		{"a key of 0.4.0 that no member accepts", among(Write, imported(withKey), old, silent), Outdated},
		{"a key of 0.4.0 that one member accepts", among(Write, imported(withKey), old, oldWithKey), passes},
		{"a copy that equals no member", among(Refresh, bundle(first, withKey), old), Outdated},
		{"a copy that may equal a silent member", among(Refresh, bundle(first, withKey), old, silent), passes},
		{"merged copies that equal no member", among(Refresh, merged, old), passes},

		// Other evidence.
		{"a retired operator key on a new machine", rejected(NewHost), Rejected},
		{"a retired operator key that joins", rejected(Join), Rejected},
		{"a retired operator key for a new member", rejected(AddMember), Rejected},
		{"a retired operator key in a copy", rejected(Refresh), Rejected},
		{"a directory that replaces the operator key", rejected(Write), passes},
		{"a copy over a newer directory", overNewerDirectory(silent), Outdated},
		{"that copy, which a member confirms", overNewerDirectory(current), passes},
	} {
		if got := Judge(row.c); reasonOf(got) != row.want {
			t.Errorf("%s: %+v, want reason %d", row.name, got, row.want)
		}
	}
}

// This is the invariant: if the host or a single member has an edition with the revocation, no bundle from before it passes.
func TestJudge_NoPurposeAndNoFlagRevivesAKey(t *testing.T) {
	unaware := []edition.Version{added, forked, version(99, "first", "added"), released(2, withKey), released(99, withKey), upgraded(released(99, withKey))}
	others := survey.Members{member("b", added, withKey), member("c", noEdition, withKey), {Name: "d", Err: errors.New("connection refused")}}

	for purpose := Update; purpose <= Inherit; purpose++ {
		for _, v := range unaware {
			b := bundle(v, withKey)
			withMember := append(slices.Clone(others), member("a", revoked, withoutKey))
			for _, c := range []Case{onHost(b, revoked, contractor()), onHost(b, revoked, nil), among(purpose, b, withMember...)} {
				c.Purpose = purpose
				if Judge(c) == nil || Judge(overwriting(c)) == nil {
					t.Errorf("the key returns in %+v", c)
				}
			}
		}
	}
}

func TestJudge_NamesTheHarmAndABetterHost(t *testing.T) {
	refusal := Judge(among(Write, bundle(added, withKey), member("b", added, withKey), member("a", revoked, withoutKey)))
	if refusal == nil || !strings.HasSuffix(refusal.Detail, "would add the API key contractor on a") || refusal.Source() != "a" {
		t.Errorf("got %+v", refusal)
	}
}
