package httpd

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

const itemLine = `{"kind":"item","id":"a"}` + "\n"

// exchange runs a server in fake time. A goroutine sends what send writes, and check gets the response and how long its header took.
func exchange(t *testing.T, send func(io.Writer), check func(t *testing.T, resp *http.Response, took time.Duration)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ln := &piped{make(chan net.Conn)}
		defer serveOne(t, Options{}, ln)()
		c, start, sent := ln.dial(), time.Now(), make(chan struct{})
		go func() {
			defer close(sent)
			send(c)
		}()
		defer func() {
			_ = c.Close()
			<-sent
		}()
		in := bufio.NewReader(c)
		resp, err := http.ReadResponse(in, nil)
		if err == nil && resp.StatusCode == http.StatusContinue {
			resp, err = http.ReadResponse(in, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		check(t, resp, time.Since(start))
	})
}

func TestIngest_WhenTheResponseBegins(t *testing.T) {
	const lines, brief, long = 4, senderPause / 2, 3 * senderPause
	length := fmt.Sprintf("Content-Length: %d\r\n", lines*len(itemLine))
	for _, tc := range []struct {
		name, header string
		pause, want  time.Duration // before each line; until the response
	}{
		{"a proxy with HTTP/1.0", "HTTP/1.0\r\n" + length, brief, lines * brief},
		{"a proxy with HTTP/1.1", "HTTP/1.1\r\n" + length, brief, lines * brief},
		{"a proxy that passes Expect on", "HTTP/1.1\r\nExpect: 100-continue\r\nVia: 1.1 p\r\n" + length, brief, lines * brief},
		{"a proxy that does not buffer", "HTTP/1.1\r\nTidal-Duplex: half\r\nTransfer-Encoding: chunked\r\n", long, lines * long},
		{"a client that pauses", "HTTP/1.1\r\n" + length, long, senderPause},
		{"a client that expects 100", "HTTP/1.1\r\nExpect: 100-continue\r\n" + length, brief, brief},
		{"a client that asks for it", "HTTP/1.1\r\nTidal-Duplex: full\r\n" + length, brief, 0},
		{"a client that sends chunks", "HTTP/1.1\r\nTransfer-Encoding: chunked\r\n", brief, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			exchange(t, func(c io.Writer) {
				_, _ = io.WriteString(c, "POST /ingest "+tc.header+"Host: x\r\n\r\n")
				line, end := itemLine, ""
				if strings.Contains(tc.header, "chunked") {
					line, end = fmt.Sprintf("%x\r\n%s\r\n", len(line), line), "0\r\n\r\n"
				}
				for range lines {
					time.Sleep(tc.pause)
					_, _ = io.WriteString(c, line)
				}
				_, _ = io.WriteString(c, end)
			}, func(t *testing.T, resp *http.Response, took time.Duration) {
				body, err := io.ReadAll(resp.Body)
				if err != nil || took != tc.want || !bytes.HasSuffix(body, []byte(`{"done":true,"acked":4,"refused":0}`+"\n")) {
					t.Errorf("after %s, want %s: %s, %v", took, tc.want, body, err)
				}
			})
		})
	}
}

// A stream that ends before its body has a whole response, with the acknowledgements that were held.
func TestIngest_EndsWhileHeld(t *testing.T) {
	exchange(t, func(c io.Writer) {
		_, _ = io.WriteString(c, "POST /ingest HTTP/1.1\r\nHost: x\r\nTidal-Duplex: half\r\nContent-Length: 1000\r\n\r\n"+itemLine)
	}, func(t *testing.T, resp *http.Response, _ time.Duration) {
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.ContentLength < 0 || !bytes.HasPrefix(body, []byte(`{"acked":1,`)) || !bytes.Contains(body, []byte(`"done":false,"acked":1,`)) {
			t.Errorf("%s, %v", body, err)
		}
	})
}

// timeless is a recorder that accepts deadlines.
type timeless struct{ *httptest.ResponseRecorder }

func (timeless) SetWriteDeadline(time.Time) error { return nil }

func TestHeldResponse_IsBoundedAndWhole(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	to := timeless{httptest.NewRecorder()}
	held := &heldResponse{ResponseWriter: to}
	held.WriteHeader(http.StatusOK)
	var want bytes.Buffer
	write := func(b []byte) {
		want.Write(b)
		if _, err := held.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	for want.Len() < 2*maxHeld {
		write(bytes.Repeat([]byte(`{"line":7,"code":"bad_request"},`), 1000))
	}
	if to.Body.Len() > 0 {
		t.Fatal("refusals that repeat each other were not held")
	}
	noise, random := make([]byte, 64<<10), rand.NewChaCha8([32]byte{})
	for range maxHeld/len(noise) + 2 {
		_, _ = random.Read(noise) // it never fails
		write(noise)
	}
	if !bytes.Equal(to.Body.Bytes(), want.Bytes()) {
		t.Errorf("%d of %d bytes were sent at the bound, or other ones", to.Body.Len(), want.Len())
	}
}
