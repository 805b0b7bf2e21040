package runbooks

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func turnOnTLS() Runbook {
	return Runbook{
		Name: "turn-on-tls",
		Goal: "Enable TLS in a running cluster by restarting all members together.",
		When: "**Writes stop during the restart, and clients must switch to `https://` at the same time.** No acknowledged write is lost. " +
			"A member that uses TLS cannot connect to one that does not, so a rolling restart would stall at the first member.\n\n" +
			"How you prepare depends on how the cluster was set up:\n\n- If `tidalctl init` created the cluster, it has used TLS from the start, and you do not need this runbook.\n- If `tidalctl init` adopted an existing cluster, its hosts already have certificates that are not in use yet. Instead of the first two steps, add `tls: {cert_file: member.pem, key_file: member.pem, ca_file: ca.pem}` to `prod/tidal.yaml`, run `tidalctl bundle write`, and install the bundles. After the restart, update your context with `tidalctl init prod --from`.\n- Otherwise, first copy [the certificates](../docs/operate/security.md#tls) to `/etc/tidal` on every machine, including non-voters.\n\n" +
			"Afterwards, also switch `TIDAL_SEED` and the endpoints that forwarders and your own backup jobs use to `https://`. " +
			"To disable TLS, remove the setting and restart in the same way. For pods, follow the [Kubernetes guide](../docs/operate/kubernetes.md).",
		Plan: func(s api.Status, a Args) ([]Step, error) {
			steps := []Step{{
				Name:    "on every machine, add the `tls` setting. Running members ignore it until they restart",
				Command: "echo 'tls: {cert_file: member.pem, key_file: member.key, ca_file: ca.pem}' >> /etc/tidal/tidal.yaml", Within: time.Minute,
			}, {
				Name:    "on every machine, check the certificates. Continue only if the check passes everywhere",
				Command: "tidald config check /etc/tidal/tidal.yaml --name $(hostname) --data-dir /var/lib/tidal", Within: time.Minute,
			}}
			var restarts, endpoints []string
			for _, m := range leaderLast(s) {
				restarts = append(restarts, a.Restart(m))
				endpoints = append(endpoints, "https://"+m.HTTPAddr)
			}
			steps = append(steps, Step{
				Name: "restart all members, without waiting for the cluster to become healthy in between", Command: strings.Join(restarts, "\n"), Within: time.Minute,
			}, Step{
				Name:    "connect with TLS",
				Command: "export TIDALCTL_CA_FILE=/etc/tidal/ca.pem TIDALCTL_ENDPOINTS=" + strings.Join(endpoints, ","), Until: []string{"healthy"}, Within: 2 * time.Minute,
			})

			if s.Leader != nil {
				back := LeaderBack(*s.Leader)
				back.Name += " to the member that led before the restart (" + *s.Leader + " in this example)"
				steps = append(steps, back)
			}
			return steps, nil
		},
	}
}
