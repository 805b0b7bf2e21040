package runbooks

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// CopyAndInstall is the usual --exec of a rotation. It copies the bundle first, because sudo can ask for a
// password only if ssh's input is the terminal.
const CopyAndInstall = `scp {bundle} {host}: && ssh -t {host} "sudo tidalctl bundle install {name}.bundle && rm {name}.bundle"`

// FillInBundle expands a command template for one member. The name and host need no quoting, because
// they come from the cluster directory, which accepts only plain text.
func FillInBundle(template, name, host, bundle string) string {
	// scp needs brackets around an IPv6 address, whereas ssh rejects them.
	if template == CopyAndInstall && strings.Contains(host, ":") {
		template = strings.Replace(template, "{host}:", "'[{host}]:'", 1)
	}
	return strings.NewReplacer("{name}", name, "{host}", host, "{bundle}", words.Quote(bundle)).Replace(template)
}

// rotations returns the credential rotation runbooks. They assume the cluster directory that "tidalctl init
// prod" creates.
func rotations() []Runbook {
	const guide = " See [Rotate certificates and keys](../docs/operate/rotate.md) for details."
	return []Runbook{
		rotationBook(rotationplan.Certificates, "", Runbook{
			Name: "rotate-the-certificates",
			Goal: "Renew every member's TLS certificate without downtime.",
			When: "Do this when `tidalctl doctor` reports that a certificate is about to expire. Clients do not need any changes." + guide,
		}),
		rotationBook(rotationplan.Authority, "", Runbook{
			Name: "rotate-the-authority",
			Goal: "Replace the certificate authority (CA) and all certificates without downtime.",
			When: "Do this before the CA expires, or if the CA's or a member's private key may have been compromised." + guide,
		}),
		rotationBook(rotationplan.PeerKey, "", Runbook{
			Name: "rotate-the-peer-key",
			Goal: "Replace the peer key, the shared secret that members use to authenticate each other, without downtime.",
			When: "Do this if a bundle or a disk has been lost, leaked or handed to someone else." + guide,
		}),
		rotationBook(rotationplan.APIKey, "gateway", Runbook{
			Name: "rotate-an-api-key",
			Goal: "Replace an API key's secret without interrupting its clients.",
			When: "This example rotates the `gateway` key. The `operator` key is also stored on the hosts, so rotating it takes one more round of bundles; the command tells you when to install them." + guide,
		}),
	}
}

// rotationBook completes b with the commands of a rotation. key is empty unless kind is an API key.
func rotationBook(kind rotationplan.Kind, key string, b Runbook) Runbook {
	command := rotationplan.Command(kind, key)
	plan := rotationplan.Steps(kind, key)
	const install = " --install"
	b.Runs = command + install

	// A peer key rotation waits for clients only on an event hub.
	waits := slices.IndexFunc(plan, func(s rotationplan.Step) bool { return s.Clients != "" })
	if waits >= 0 && kind != rotationplan.PeerKey {
		b.Runs += "\n# " + plan[waits].Clients + "\n" + command + " --clients-ready" + install
	}

	b.Plan = func(s api.Status, _ Args) ([]Step, error) { return rotateByHand(kind, key, s), nil }
	return b
}

func rotateByHand(kind rotationplan.Kind, key string, s api.Status) (steps []Step) {
	var installs []string
	for _, m := range s.Regions {
		host, _, _ := net.SplitHostPort(m.HTTPAddr)
		installs = append(installs, FillInBundle(CopyAndInstall, m.Name, host, "prod/"+m.Name+".bundle"))
	}

	command := rotationplan.Command(kind, key)
	plan := rotationplan.Steps(kind, key)
	add := func(name string, lines ...string) {
		steps = append(steps, Step{Name: name, Command: strings.Join(lines, "\n"), Within: time.Minute})
	}
	for i, step := range plan {
		name := "check the members, then " + step.Title
		line := command
		switch {
		case i == 0:
			name = step.Title
			line += " --yes"
		case step.Clients != "" && kind == rotationplan.PeerKey:
			name += ". On an event hub, the rotation pauses here until you " + step.Clients + ". Continue with `--clients-ready`"
		case step.Clients != "":
			if !plan[i-1].Local {
				add("check the members", command)
			}
			name = step.Clients + ". Then " + step.Title
			line += " --clients-ready"
		}

		if step.Local {
			add(name, line)
		} else {
			add(name, append([]string{line}, installs...)...)
		}
	}

	add("check the members one last time to finish the rotation", command)
	return steps
}
