package site

import (
	"context"
	"fmt"
	"net/http"
	"os"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv/ports"
)

// settings is all of tidal.yaml but the members and the id of the cluster. It must raise no limit.
const settings = `
auth: {key_file: api.keys}
tls: {cert_file: member.pem, key_file: member.key, ca_file: ca.pem}
`

type member struct {
	name    string // also of its data directory
	url     string
	metrics string // host and port
	kill    func()
}

// startCluster follows docs/operate/start-a-cluster.md.
func (s *site) startCluster() {
	config := settings + "members:\n"
	for _, name := range []string{"us-east", "us-west", "ap-south"} {
		addr := ports.Addr(s.t)
		config += fmt.Sprintf("  - {name: %s, http_addr: %q, grpc_addr: %q}\n", name, addr, ports.Addr(s.t))
		s.members = append(s.members, &member{name: name, url: "https://" + addr, metrics: ports.Addr(s.t)})
	}
	s.writeFile("tidal.yaml", config)
	for _, m := range s.members {
		s.startMember(m)
	}

	addContext := append([]string{"context", "add", "prod"}, s.urls()...)
	s.ctl(append(addContext, "--token-file", "on-call.key", "--ca-file", "ca.pem", "--backup", s.path(store), "--use")...)
	s.ctl("wait", "--for=healthy")
	s.operator = s.connect(s.operatorKey, s.urls()...)
	s.backend.Store(s.connect(s.backendKey, s.urls()...))

	// The id takes effect with the first rolling restart.
	s.writeFile("tidal.yaml", config+fmt.Sprintf("cluster_id: %q\n", s.ctl("status", "-o", "template={{.cluster_id}}")))
}

func (s *site) startMember(m *member) {
	m.kill = s.startService(m.name, "tidald", "serve",
		"--config", "tidal.yaml", "--name", m.name, "--data-dir", s.path(m.name), "--metrics", m.metrics)
}

func (s *site) urls() (urls []string) {
	for _, m := range s.members {
		urls = append(urls, m.url)
	}
	return urls
}

func (s *site) connect(key apiKey, urls ...string) *client.Client {
	c, err := client.New(client.Options{Endpoints: urls, Token: key.secret, Transport: s.transport})
	s.must(err)
	return c
}

// awaitMembers waits until every member has contact with a leader, and has applied all writes.
func (s *site) awaitMembers() {
	read := request{method: http.MethodGet, path: "/items?limit=1&consistency=linearizable", token: s.operatorKey.secret}
	for _, m := range s.members {
		s.until(m.name+" to serve", func(ctx context.Context) error {
			_, err := s.sendTo(ctx, m, read)
			return err
		})
	}
}

func (s *site) restartMembers() {
	s.ctl("wait", "--for=healthy")
	s.duringFault(func() {
		s.ctl("rolling", "restart", "--exec", "kill $(cat {name}.pid)", "--yes")
	})
}

// replaceDisk takes another member each month, so that a long run ends without any of its first disks.
func (s *site) replaceDisk() {
	m := s.members[s.day/30%len(s.members)]
	s.ctl("wait", "--for=healthy")
	s.duringFault(func() {
		m.kill()
		s.must(os.RemoveAll(s.path(m.name)))
		s.startMember(m)
		s.ctl("wait", "--for=member="+m.name+":ready", "--for=member="+m.name+":voter", "--for=healthy")
	})
}
