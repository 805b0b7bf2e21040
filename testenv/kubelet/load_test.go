//go:build soak && linux

package kubelet

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// plainClient uses a connection as Python's http.client does. It keeps it until a response says otherwise, does not notice if the
// server closes it meanwhile, and never repeats a request.
type plainClient struct {
	node      *node
	addr, key string

	conn   net.Conn // nil: the next request makes one
	reader *bufio.Reader
}

func (c *plainClient) close() {
	if c.conn != nil {
		_ = c.conn.Close() // Its last response was read, or its error is reported.
		c.conn = nil
	}
}

func (c *plainClient) do(method, path, body string) (err error) {
	const patience = 15 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if c.conn == nil {
		c.conn, err = c.node.dial(ctx, "tcp", c.addr)
		if err != nil {
			return err
		}
		c.reader = bufio.NewReader(c.conn)
	}

	request, err := http.NewRequestWithContext(ctx, method, "http://tidal:9500"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.key)
	var response *http.Response
	err = errors.Join(c.conn.SetDeadline(time.Now().Add(patience)), request.Write(c.conn))
	if err == nil {
		response, err = http.ReadResponse(c.reader, request)
	}
	if err != nil {
		c.close()
		return err
	}

	text, err := io.ReadAll(response.Body)
	err = errors.Join(err, response.Body.Close())
	if err != nil || response.Close {
		c.close()
	}
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return err
}

// underLoad runs a step while clients write through the Service, some of them rarely. No request may fail, and all writes must be there
// afterwards.
func (r *release) underLoad(name string, step func()) {
	addr := r.get("service tidal", "{.spec.clusterIP}") + ":9500"
	key := r.run("kubectl -n tidal get secret tidal-keys -o jsonpath='{.data.operator\\.key}' | base64 -d")
	pauses := []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, time.Second, time.Second, 8 * time.Second}
	acknowledged := make([][]string, len(pauses))

	ctx, stop := context.WithCancel(r.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i, pause := range pauses {
		clients.Go(func() {
			c := plainClient{node: r.node, addr: addr, key: key}
			defer c.close()
			for n := 0; ctx.Err() == nil; n++ {
				id := fmt.Sprint(name, "-", i, "-", n)
				if err := c.do(http.MethodPost, "/items", `{"id":"`+id+`"}`); err != nil {
					r.t.Errorf("%s: the write %s has failed: %v", name, id, err)
				} else {
					acknowledged[i] = append(acknowledged[i], id)
				}

				select {
				case <-ctx.Done():
				case <-time.After(pause):
				}
			}
		})
	}
	step()
	stop()
	clients.Wait()

	auditor, writes := plainClient{node: r.node, addr: addr, key: key}, 0
	defer auditor.close()
	for _, ids := range acknowledged {
		for _, id := range ids {
			must(r.t, auditor.do(http.MethodGet, "/items/"+id+"?consistency=linearizable", ""))
			writes++
		}
	}
	r.t.Logf("%s: all %d acknowledged writes are there", name, writes)
}
