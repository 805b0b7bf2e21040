//go:build soak

package pages

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/hosts"
)

// situations returns for each page how it is followed, and what must be true afterwards.
func situations() map[string]func(*operator) {
	return map[string]func(*operator){
		"add-a-region-for-reads":  addARegion,
		"drills":                  drills,
		"grow-and-shrink":         growAndShrink,
		"move-to-other-machines":  moveToOtherMachines,
		"recover-a-lost-majority": recoverALostMajority,
		"replace-a-lost-member":   replaceALostMember,
		"restore-a-backup":        restoreABackup,
		"rolling-restart":         rollingRestart,
		"rotate-an-api-key":       rotateAnAPIKey,
		"rotate-the-authority":    rotateTheAuthority,
		"rotate-the-certificates": rotateTheCertificates,
		"rotate-the-peer-key":     rotateThePeerKey,
	}
}

func TestSoak_Pages(t *testing.T) {
	paths, err := filepath.Glob("../../runbooks/*.md")
	if err != nil || len(paths) < len(situations()) {
		t.Fatalf("the pages are %q: %v", paths, err)
	}

	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(path), ".md")
		if name == "turn-on-tls" { // It is for clusters without TLS: see TestSoak_RunbookTurnOnTLS in testenv/cluster.
			continue
		}

		t.Run(name, func(t *testing.T) {
			follow := situations()[name]
			if follow == nil {
				t.Fatal("no test follows this page")
			}
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}

			lab := hosts.Enter(t, "us-east.example", "us-west.example", "ap-south.example", "eu-west.example", "eu-north.example", "sa-east.example")
			if lab == nil {
				return
			}

			o := &operator{Lab: lab, t: t, page: string(text)}
			o.startCluster()
			follow(o)
		})
	}
}

// operator follows one page.
type operator struct {
	*hosts.Lab
	t    *testing.T
	page string

	// clientsAreReady is called where a page has the operator give a file to the clients. It may be nil.
	clientsAreReady func()
}

// startCluster makes the cluster of the pages, with the keys gateway and backup. The directory app has the files of an application.
func (o *operator) startCluster() {
	o.Run(`
		tidalctl init prod us-east.example us-west.example ap-south.example
		tidalctl keys new gateway --roles read,write >> prod/api.keys
		tidalctl keys new backup --roles backup >> prod/api.keys
		echo 'drills: {enabled: true}' >> prod/tidal.yaml
		tidalctl bundle write
		tidalctl hosts start

		ssh us-east.example sudo install -d -o tidal -g tidal /backups/orders

		mkdir app
		cp prod/clients.pem app/ca.pem
		sed -n 's/^gateway .* //p' prod/api.keys > app/gateway.key`)
	o.restoreLeader()
}

// restoreLeader waits for a healthy cluster that us-east leads.
func (o *operator) restoreLeader() {
	o.wait("healthy")
	o.Run("tidalctl promote us-east --yes")
	o.wait("leader=us-east", "healthy")
}

func (o *operator) wait(conditions ...string) {
	o.t.Helper()
	o.Run(fmt.Sprintf("tidalctl wait %s --timeout %s", strings.Join(conditions, " "), testenv.Budget()))
}

var codeBlock = regexp.MustCompile("(?s)```\n(.*?)```")

// typeIn runs the code blocks of a part of the page.
func (o *operator) typeIn(part string) {
	o.t.Helper()
	blocks := codeBlock.FindAllStringSubmatch(part, -1)
	if len(blocks) == 0 {
		o.t.Fatalf("no commands in %q", part)
	}

	for _, block := range blocks {
		for line := range strings.Lines(block[1]) {
			if strings.Contains(line, "--clients-ready") {
				o.clientsAreReady()
			}

			run := o.Run
			if strings.Contains(line, "ssh -t ") {
				run = o.RunWhereSudoAsks
			}
			o.t.Logf("$ %s\n%s", strings.TrimSpace(line), run(line))
		}
	}
}

// byHand follows the numbered steps.
func (o *operator) byHand() {
	o.t.Helper()
	_, steps, _ := strings.Cut(o.page, "\n1. ")
	o.typeIn(steps)
}

// asking matches a command that asks before it begins.
var asking = regexp.MustCompile(`(?m)^tidalctl (rotate|rolling) .*$`)

// byCommand runs the commands above the numbered steps, and answers their question with yes.
func (o *operator) byCommand() {
	o.t.Helper()
	intro, _, _ := strings.Cut(o.page, "\n1. ")
	o.typeIn(asking.ReplaceAllString(intro, "$0 --yes"))
}

// expectMembers checks the roster, and that the cluster is healthy.
func (o *operator) expectMembers(want string) {
	o.t.Helper()
	o.wait("healthy")
	if got := strings.Join(strings.Fields(o.Run("tidalctl members list -o name | sort")), " "); got != want {
		o.t.Errorf("the members are %q, want %q", got, want)
	}
}
