package httpd_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// curl sends "Expect: 100-continue" with every large upload, and holds the body back until it gets that status.
func TestIngest_SendsContinueBeforeTheResponse(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, _, n *node) {
		const record = `{"kind":"item","id":"a"}` + "\n"
		conn := n.connect("/ingest", fmt.Sprint("Expect: 100-continue\r\nContent-Length: ", len(record)))
		responses := bufio.NewReader(conn)

		interim, err := http.ReadResponse(responses, nil)
		if err != nil || interim.StatusCode != http.StatusContinue {
			t.Fatalf("first response = %v, %v; want 100 Continue", interim, err)
		}
		if _, err := io.WriteString(conn, record); err != nil {
			t.Fatal(err)
		}

		final, err := http.ReadResponse(responses, nil)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(final.Body)
		acknowledged := strings.Contains(string(body), `"acked":1`) && strings.Contains(string(body), `"done":true`)
		if err != nil || !acknowledged {
			t.Errorf("response = %s, %v; want one acknowledged line", body, err)
		}
	})
}

// RFC 9110, section 10.1.1, lets a client send the body without waiting for "100 Continue".
func TestServer_RefusalReachesAClientThatDoesNotWaitForContinue(t *testing.T) {
	t.Parallel()
	body := make([]byte, 24<<20) // larger than the socket buffers
	conn := start(t, options{}, "a")[0].connect("/items", fmt.Sprint("Expect: 100-continue\r\nContent-Length: ", len(body)))

	if _, err := conn.Write(body); err != nil {
		t.Fatal(err)
	}
	wantProblem(t, responseOf(t, conn), api.CodeTooLarge)
}
