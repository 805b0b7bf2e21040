//go:build soak

package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// apiKey is the only key of each cluster. It also signs the tokens.
const apiKey = "5f0c1d7e9a3b48c2b6e4f8a1d3c5e7f9"

// build is the programs of one version.
type build struct {
	daemon, ctl string
}

func treeBuild(t *testing.T) build {
	return build{daemon: cluster.Binary(t), ctl: cluster.Ctl(t)}
}

func releasedBuild(t *testing.T, commit string) build {
	return build{daemon: Program(t, commit, "tidald"), ctl: Program(t, commit, "tidalctl")}
}

// side is one of the two runs of a program: a cluster of one member, and the files of its operator.
type side struct {
	build
	t       *testing.T
	cluster *cluster.Cluster
	home    string // the working directory of tidalctl

	// args and env are additional arguments and variables for every start of the cluster.
	args, env []string

	// remembered has what one step leaves for a later one, such as a cursor.
	remembered document
}

func newSide(t *testing.T, b build) *side {
	s := &side{build: b, t: t, home: t.TempDir(), remembered: document{}}
	s.start("")
	return s
}

// start begins to use a cluster in a directory, or a new one if dir is empty. It does not stop the former cluster.
func (s *side) start(dir string, args ...string) {
	settings := []string{"--set", "shards.count=2", "--set", "replication.quorum_timeout=50s", "--set", "forward.request=60s"}
	s.cluster = cluster.Start(s.t, s.daemon, cluster.Options{
		Nodes: 1,
		Dir:   dir,
		Args:  slices.Concat(settings, s.args, args),
		Env:   append([]string{auth.EnvKey + "=" + apiKey}, s.env...),
	})

	s.cluster.Until("the capabilities of this version", func() error {
		status := s.run("upgrade", "status", "-o", "json")
		if status.body["state"] != "finalized" {
			return fmt.Errorf("the upgrade is at %v: %s", status.body, status.detail)
		}
		return nil
	})
}

// upgrade replaces both programs.
func (s *side) upgrade(to build) {
	s.cluster.Stop()
	s.build = to
	s.start(s.cluster.Dir)
}

func (s *side) endpoint() string { return s.cluster.Members[0].HTTP }

// reply is the response to a request, or the output of a command.
type reply struct {
	body            document // nil: it is no JSON object
	refusal, detail string   // as in outcome
}

// outcome returns the refusal, or else these fields of the body.
func (r reply) outcome(fields ...string) outcome {
	if r.refusal != "" {
		return outcome{Refusal: r.refusal, Detail: r.detail}
	}

	kept := document{"succeeds": true}
	for _, path := range fields {
		if value := valueAt(r.body, path); value != nil {
			kept[path] = value
		}
	}
	return outcome{Fields: kept}
}

// valueAt returns the value at a path with dots. In a list, it follows the path in each element.
func valueAt(value any, path string) any {
	if path == "" {
		return value
	}

	switch value := value.(type) {
	case document:
		name, rest, _ := strings.Cut(path, ".")
		return valueAt(value[name], rest)
	case []any:
		var values []any
		for _, element := range value {
			values = append(values, valueAt(element, path))
		}
		return values
	}
	return nil
}

// decodeObject keeps the spelling of numbers. It returns nil for a text that is no JSON object.
func decodeObject(text []byte) (object document) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil {
		return nil
	}
	return object
}

// request sends a request with the API key.
func (s *side) request(method, path string, body any) reply {
	return s.requestAs(apiKey, method, path, body)
}

// requestAs repeats a request as a careful client does: while the member calls its refusal retryable, or the response degraded.
func (s *side) requestAs(credential, method, path string, body any) (r reply) {
	s.cluster.Until(method+" "+path, func() (err error) {
		r, err = s.requestOnce(s.t.Context(), credential, method, path, body)
		return err
	})
	return r
}

// requestOnce returns an error if the request should be repeated. Any goroutine may call it.
func (s *side) requestOnce(ctx context.Context, credential, method, path string, body any) (reply, error) {
	var content io.Reader
	if body != nil {
		content = strings.NewReader(toJSON(body))
	}
	request, err := http.NewRequestWithContext(ctx, method, s.endpoint()+path, content)
	if err != nil {
		return reply{}, err
	}
	request.Header.Set("Authorization", "Bearer "+credential)

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return reply{}, err
	}
	text, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return reply{}, err
	}

	r := reply{body: decodeObject(text)}
	if r.body["retryable"] == true || r.body["degraded"] == true {
		return reply{}, fmt.Errorf("status %d: %.300s", response.StatusCode, text)
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		r.refusal = fmt.Sprint(response.StatusCode, " ", r.body["code"])
		r.detail = fmt.Sprint(r.body["detail"])
	}
	return r, nil
}

// awaitIndex returns when a search of a collection is complete. It does nothing if there is no such collection.
func (s *side) awaitIndex(name string) {
	s.request(http.MethodGet, "/search?q=a&limit=0&require=complete&consistency=linearizable&collection="+name, nil)
}

// run runs tidalctl as a script does, without a terminal and without input.
func (s *side) run(args ...string) reply {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(s.t.Context(), s.ctl, args...)
	cmd.Dir = s.home
	cmd.Stderr = &stderr
	cmd.Env = []string{
		"HOME=" + s.home, "TMPDIR=" + s.home, "PATH=" + filepath.Dir(s.daemon), "TIDALCTL_ENDPOINTS=" + s.endpoint(), auth.EnvKey + "=" + apiKey,
	}

	out, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		s.t.Fatal(err)
	}

	r := reply{body: decodeObject(out)}
	if err != nil {
		r.refusal = err.Error()
		r.detail = stderr.String() + string(out)
	}
	return r
}

// writeFile puts a file into the working directory of tidalctl.
func (s *side) writeFile(name, content string) {
	if err := os.WriteFile(filepath.Join(s.home, name), []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}
