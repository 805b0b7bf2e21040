package viewmodel

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// judged returns the verdict on the good sample. The faults of drills count down between two samples.
func (b *builder) judged() verdict.Verdict {
	st := *b.good.Status
	st.Regions = slices.Clone(st.Regions)
	for i := range st.Regions {
		r := &st.Regions[i]
		r.Faults = slices.Clone(r.Faults)
		for j := range r.Faults {
			r.Faults[j].LeftMS -= b.age.Milliseconds()
		}
	}
	return verdict.Of(doctor.Input{Status: st, Backups: b.Backups})
}

// obstacle is why the console gets no status, and what helps.
type obstacle struct {
	headline string
	Advice
}

// obstacle explains the failures of the newest sample. Any response, even a refusal, shows that the network works.
func (b *builder) obstacle() obstacle {
	command := "tidalctl context show " + words.Quote(b.Setting.Cluster)
	if b.Setting.Cluster == "" {
		command = "tidalctl help contexts"
	}

	for _, f := range b.tried.Failures {
		switch api.Code(f.Code) {
		case "refused", "timeout", "unresolved", "lost", "relay", "error": // Nothing has responded; see client.Attempt.
		case api.CodeUnauthorized:
			return obstacle{"The API key is missing or was refused.", Advice{"Put a valid key in the file set by token_file or TIDALCTL_TOKEN_FILE.", command}}
		case api.CodeNotAllowed:
			return obstacle{"The API key is not allowed to read the status.", Advice{"Use a key that has the read role.", command}}
		case "tls":
			return obstacle{"The TLS handshake failed.", Advice{"Check the CA, the URL scheme and the certificates; tidalctl rotate renews them.", command}}
		case "foreign":
			return obstacle{"The response is not from this cluster.", Advice{"Check the endpoints, and any proxy in front of them.", command}}
		default:
			return obstacle{"A member returned an error.", Advice{"Look up its code:", "tidalctl explain " + words.Quote(f.Code)}}
		}
	}

	// A refused connection comes from the host itself, so the network works.
	allRefused := len(b.tried.Failures) > 0
	for _, f := range b.tried.Failures {
		allRefused = allRefused && f.Code == "refused"
	}
	if allRefused {
		return obstacle{"No member responds.", Advice{"Nothing is listening. Start tidald on the hosts, or check the endpoints:", command}}
	}

	other := "URL"
	if len(b.tried.Failures) > 0 {
		other = words.OtherEndpoint(b.tried.Failures[0].Endpoint)
	}
	return obstacle{"No member responds.", Advice{"Your network may be at fault. Try a member that is not in the list:", "tidalctl --endpoint " + other + " status"}}
}

// advice says what to do next, with a command that can be pasted; it is zero while nothing has to be done.
func (b *builder) advice() Advice {
	if b.failing > 0 && (b.out.Old || !b.Known()) {
		return b.obstacle().Advice
	}
	if !b.Known() || b.successor() != "" {
		return Advice{}
	}

	// A command that cannot be undone keeps the text that introduces it.
	next := b.verdict.Next
	if len(b.verdict.Steps) < 2 || next.Command == next.IfGone {
		return Advice{next.Text, next.Command}
	}

	var steps []string
	for _, step := range b.verdict.Steps {
		steps = append(steps, step.Brief()+".")
	}
	return Advice{strings.Join(steps, " "), next.Command}
}

// admit puts the worst check that fails into a headline that would say that all is well.
func (b *builder) admit() {
	failed := b.verdict.Failed
	if !b.Known() || b.out.Old || len(failed) == 0 {
		return
	}

	worst := Problem{Severity: Warn, Sentence: failed[0].Claim()}
	if i := slices.IndexFunc(failed, func(f doctor.Finding) bool { return doctor.Named(f.Check).Critical }); i >= 0 {
		worst = Problem{Severity: Crit, Sentence: failed[i].Claim()}
	} else if b.verdict.Pages() {
		worst.Severity = Crit
	}
	b.out.Admit([]TabLabel{{Problem: worst}})
	if b.verdict.Healthy {
		b.out.Admitted = worst.Severity
	}
}
