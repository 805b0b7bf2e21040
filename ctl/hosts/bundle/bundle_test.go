package bundle

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// example returns a bundle of db1 in which each file has its own name as its content, unless changes has pairs of a name and another.
func example(t testing.TB, serial uint64, changes ...string) (*Bundle, []byte) {
	t.Helper()
	b := &Bundle{
		Manifest: Manifest{Cluster: "prod", Origin: "first", Serial: serial, Member: Member{Name: "db1", HTTPAddr: "db1:9500", GRPCAddr: "db1:9600"}},
		Files:    map[string][]byte{},
	}
	for _, name := range Files() {
		b.Files[name] = []byte(name)
	}
	for i := 0; i < len(changes); i += 2 {
		b.Files[changes[i]] = []byte(changes[i+1])
	}

	archive, err := b.Encode()
	if err != nil {
		t.Fatal(err)
	}

	b.Convert()
	return b, archive
}

func TestRead_ReturnsWhatWasEncoded(t *testing.T) {
	want, archive := example(t, 3)
	got, err := Read(bytes.NewReader(archive))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, %v; want %+v", got, err, want)
	}
}

func TestRead_RefusesEveryPartialCopy(t *testing.T) {
	_, archive := example(t, 1)
	for n := range len(archive) {
		if _, err := Read(bytes.NewReader(archive[:n])); err == nil || !strings.Contains(err.Error(), "the copy is corrupt") {
			t.Fatalf("the first %d of %d bytes: %v", n, len(archive), err)
		}
	}
}

func TestDecodeManifest_RefusesWhatAHostMustNotWrite(t *testing.T) {
	for text, want := range map[string]string{
		`{"version":3}`:     "upgrade tidalctl",
		`{"cluster":"a b"}`: "invalid cluster name",
		`{"cluster":"a","member":{"name":"a\nB=c","http_addr":"h:1","grpc_addr":"h:2"}}`: "a\\nB",
		`{"cluster":"a","member":{"name":"a","http_addr":"h:1","grpc_addr":"other:2"}}`:  "the same host",
	} {
		if _, err := DecodeManifest([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", text, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	_, archive := example(f, 1)
	f.Add(archive)
	f.Fuzz(func(t *testing.T, archive []byte) {
		b, err := Read(bytes.NewReader(archive))
		if err != nil {
			return
		}
		for _, name := range Files() {
			if sum(b.Files[name]) != b.Sums[name] {
				t.Errorf("%s differs from its sum", name)
			}
		}
	})
}
