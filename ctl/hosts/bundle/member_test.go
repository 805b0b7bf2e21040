package bundle

import (
	"strings"
	"testing"
)

func TestParseMember_TakesEveryForm(t *testing.T) {
	for arg, want := range map[string]Member{
		"db1":                   {Name: "db1", HTTPAddr: "db1:9500", GRPCAddr: "db1:9600"},
		"DB1.Example.":          {Name: "db1", HTTPAddr: "db1.example:9500", GRPCAddr: "db1.example:9600"},
		"us-east=10.0.0.1":      {Name: "us-east", HTTPAddr: "10.0.0.1:9500", GRPCAddr: "10.0.0.1:9600"},
		"10.0.0.1:8000":         {Name: "10-0-0-1", HTTPAddr: "10.0.0.1:8000", GRPCAddr: "10.0.0.1:8100"},
		"fd00::1":               {Name: "fd00--1", HTTPAddr: "[fd00::1]:9500", GRPCAddr: "[fd00::1]:9600"},
		"[::1]":                 {Name: "1", HTTPAddr: "[::1]:9500", GRPCAddr: "[::1]:9600"},
		"a=[fd00::1]:8000:8001": {Name: "a", HTTPAddr: "[fd00::1]:8000", GRPCAddr: "[fd00::1]:8001"},
	} {
		if got, err := ParseMember(arg); got != want || err != nil {
			t.Errorf("%s is %+v, %v; want %+v", arg, got, err, want)
		}
	}
}

func TestParseMember_NamesTheMistake(t *testing.T) {
	for arg, want := range map[string]string{
		"":                 "neither a host name",
		"https://db1:9500": "without a scheme",
		"root@db1":         "a user",
		"db1,db2":          "commas",
		"10.0.0.256":       "neither a host name",
		"db 1":             "neither a host name",
		"0.0.0.0":          "cannot connect",
		"db1:":             `the port is ""`,
		"db1:70000":        "1 to 65535",
		"db1:65500":        "would be 65600",
		"db1:80:80":        "would be 80",
		"db1:1:2:3":        "more than two ports",
		"../a=db1":         "invalid member name",
		"=db1":             "invalid member name",
	} {
		if _, err := ParseMember(arg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want an error with %q", arg, err, want)
		}
	}
}

func FuzzParseMember(f *testing.F) {
	for _, arg := range []string{"db1.example", "a=[fd00::1]:8000:8001", "10.0.0.1:80", "::ffff:1.2.3.4"} {
		f.Add(arg)
	}
	f.Fuzz(func(t *testing.T, arg string) {
		m, err := ParseMember(arg)
		if err != nil {
			return
		}
		if err := m.Check(); err != nil {
			t.Errorf("a host would refuse %+v: %v", m, err)
		}
		if strings.ContainsAny(m.Name+m.HTTPAddr+m.GRPCAddr, " \n\"'$`/\\") {
			t.Errorf("%+v is not safe in a file or a shell", m)
		}
	})
}
