package runbooks

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func turnOnTLS() Runbook {
	return Runbook{
		Name: "turn-on-tls",
		Goal: "Turn TLS on in a running cluster, by restarting all members together.",
		When: "**Writes stop for the time of a restart, and clients must change to `https://` at the same moment.** No acknowledged write is lost. " +
			"A member with TLS and one without it cannot connect, so a rolling restart would stop at its first member.\n\n" +
			"A cluster that `tidalctl init` has made has TLS from its first start, and needs none of this. One that it has adopted has unused certificates on its hosts: add `tls: {cert_file: member.pem, key_file: member.pem, ca_file: ca.pem}` to `prod/tidal.yaml`, run `tidalctl bundle write`, and install the bundles in the place of the first two steps. After the restart, `tidalctl init prod --from` corrects the context. Otherwise, first put [the certificates](../docs/operate/security.md#tls) into `/etc/tidal` on every machine, non-voters included. " +
			"Afterwards, change `TIDAL_SEED` and the endpoints of backup jobs and forwarders to `https://`, too. " +
			"To turn TLS off, remove the setting and restart in the same way. [Kubernetes](../docs/operate/kubernetes.md) has the steps for pods.",
		Plan: func(s api.Status, a Args) ([]Step, error) {
			steps := []Step{{
				Name:    "on every machine, add the setting, which a running member ignores",
				Command: "echo 'tls: {cert_file: member.pem, key_file: member.key, ca_file: ca.pem}' >> /etc/tidal/tidal.yaml", Within: time.Minute,
			}, {
				Name:    "on every machine, check the certificates, and go on only if all pass",
				Command: "tidald config check /etc/tidal/tidal.yaml --name $(hostname) --data-dir /var/lib/tidal", Within: time.Minute,
			}}
			var restarts, endpoints []string
			for _, m := range leaderLast(s) {
				restarts = append(restarts, a.Restart(m))
				endpoints = append(endpoints, "https://"+m.HTTPAddr)
			}
			return append(steps, Step{
				Name: "restart all members, without waiting for a healthy cluster between them", Command: strings.Join(restarts, "\n"), Within: time.Minute,
			}, Step{
				Name:    "connect with TLS",
				Command: "export TIDALCTL_CA_FILE=/etc/tidal/ca.pem TIDALCTL_ENDPOINTS=" + strings.Join(endpoints, ","), Until: []string{"healthy"}, Within: 2 * time.Minute,
			}), nil
		},
	}
}
