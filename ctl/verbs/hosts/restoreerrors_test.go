package hosts

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
)

func TestRestoreAdvice_LeavesOutOnlyHostsThatDoNotRespond(t *testing.T) {
	t.Parallel()
	o := &restoreOptions{}
	o.Source = "/backups/orders"
	err := o.explained(&restoration.RefusedError{Code: restoration.CodeHostNotReady, Hosts: restoration.HostsError{
		"a": &ssh.Error{Unreached: true, Denied: true, Detail: "sudo: a password is required"},
		"b": &ssh.Error{Unreached: true, Detail: "ssh: no route to host"},
	}})

	refused, _ := errors.AsType[*cmderr.RefusedError](err)
	if advice := strings.Join(refused.Try, "\n"); !strings.Contains(advice, "--without b ") {
		t.Errorf("the advice is:\n%s", advice)
	}
}

func TestRestoreAdvice_LeavesOutAHostForWhichNoCertificateCanBeIssued(t *testing.T) {
	t.Parallel()
	o := &restoreOptions{Source: "/backups/orders"}
	err := o.explained(&restoration.RefusedError{Code: restoration.CodeNoCertificate, Hosts: restoration.HostsError{"b": errors.New("no key")}})

	refused, _ := errors.AsType[*cmderr.RefusedError](err)
	if !strings.HasPrefix(refused.Try[0], "tidalctl hosts restore /backups/orders --without b ") {
		t.Errorf("the advice is %q", refused.Try)
	}
}

func TestRestoreAdvice_DoesNotInviteAnOvertakenOperatorToRerun(t *testing.T) {
	t.Parallel()
	o := &restoreOptions{Source: "/backups/orders"}
	for stopped, want := range map[bool]int{false: exitcode.Refused, true: exitcode.Failed} {
		err := o.unfinished(&restoration.Restore{Stopped: stopped}, &restoration.RefusedError{Code: restoration.CodeOvertaken})

		fault := ctl.Explain(err, ctl.ImpactDestroy)
		if advice := strings.Join(fault.Try, "\n"); fault.Exit != want || strings.Contains(advice, "hosts restore") {
			t.Errorf("after a stop: %t; got exit %d, want %d, and the advice:\n%s", stopped, fault.Exit, want, advice)
		}
	}
}

func TestRestoreAdvice_RefreshesTheDirectoryFromAnUnlistedVoter(t *testing.T) {
	t.Parallel()
	o := &restoreOptions{Source: "/backups/orders"}
	err := o.explained(&restoration.RefusedError{Code: restoration.CodeUnlistedVoter, Unlisted: map[string]string{"db4": "db4.example:9500"}})

	refused, _ := errors.AsType[*cmderr.RefusedError](err)
	fetches := strings.HasPrefix(refused.Try[0], "tidalctl hosts fetch NAME db4.example ")
	leavesOut := strings.HasPrefix(refused.Try[1], "tidalctl hosts restore /backups/orders --without db4 ")
	if !fetches || !leavesOut {
		t.Errorf("the advice is %q", refused.Try)
	}
}
