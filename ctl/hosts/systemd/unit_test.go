package systemd

import (
	"reflect"
	"testing"
	"time"
)

// shown is what systemd 252 prints for the unit of the package with a drop-in.
const shown = `MainPID=0
ExecMainStartTimestampMonotonic=1500000
ExecStart={ path=/usr/bin/tidald ; argv[]=/usr/bin/tidald serve --data-dir=/srv/b ; ignore_errors=no ; start_time=[n/a] ; pid=0 ; code=(null) }
Environment=TIDAL_NAME=db1 "TIDAL_DATA_DIR=/srv/my data" "A=\"b\" \\ \$c\td\001" EMPTY=
EnvironmentFiles=/etc/tidal/member.env (ignore_errors=yes)
EnvironmentFiles=/etc/my tidal.env (ignore_errors=no)
DropInPaths=/etc/systemd/system/tidald.service.d/a.conf /run/b.conf
User=tidal
Group=tidal
LoadState=loaded
SubState=auto-restart
`

func TestParse(t *testing.T) {
	t.Parallel()
	want := Unit{
		Name: "tidald.service", Loaded: true, User: "tidal", Group: "tidal",
		Environment:      map[string]string{"TIDAL_NAME": "db1", "TIDAL_DATA_DIR": "/srv/my data", "A": "\"b\" \\ $c\td\x01", "EMPTY": ""},
		EnvironmentFiles: []string{"/etc/tidal/member.env", "/etc/my tidal.env"},
		DropIns:          []string{"/etc/systemd/system/tidald.service.d/a.conf", "/run/b.conf"},
		Command:          []string{"/usr/bin/tidald", "serve", "--data-dir=/srv/b"},
		Ended:            true, started: 1500 * time.Millisecond,
	}
	if got := parse("tidald.service", shown); !reflect.DeepEqual(got, want) {
		t.Errorf("the unit is\n%+v, want\n%+v", got, want)
	}
	if parse("tidald.service", "LoadState=not-found\nEnvironment=\nSubState=dead\n").Loaded {
		t.Error("a unit that is not installed counts as loaded")
	}
}

func FuzzParse(f *testing.F) {
	f.Add(shown)
	f.Add(`Environment="`)
	f.Fuzz(func(t *testing.T, text string) {
		if u := parse("a", text); u.Name != "a" || u.Environment == nil {
			t.Errorf("the unit is %+v", u)
		}
	})
}

func TestEndOf_KeepsTheLastLinesOrTheFinalError(t *testing.T) {
	for output, want := range map[string]string{
		"":                                "",
		"1\n2\n3\n4\n5\n6\n7\n":           "3; 4; 5; 6; 7",
		"1\n2\n3\n4\n5\nerror: a\nhint\n": "error: a; hint",
		"error: old\n1\n2\n3\n4\n5\n":     "1; 2; 3; 4; 5",
	} {
		if got := endOf(output); got != want {
			t.Errorf("endOf(%q) = %q, want %q", output, got, want)
		}
	}
}
