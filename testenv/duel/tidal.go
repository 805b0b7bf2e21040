package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// tidal is a cluster of this repository, followed by change feeds.
type tidal struct {
	ports   int    // added to the usual ports, for a second cluster
	cache   string // the setting state.cache; empty: its default
	binary  string // empty: the tidald of the duel
	dev     *exec.Cmd
	members []struct {
		Name string `json:"name"`
		HTTP string `json:"http"`
		PID  int    `json:"pid"`
	}
	leader string
}

func (t *tidal) start(ctx context.Context, bin, dir string) error {
	t.dev = exec.Command(cmp.Or(t.binary, filepath.Join(bin, "tidald")), "dev", "--empty", "-o", "json", "--dir", filepath.Join(dir, "dev"),
		"--http-base", strconv.Itoa(27500+t.ports), "--grpc-base", strconv.Itoa(27600+t.ports),
		"--metrics-base", strconv.Itoa(27700+t.ports), // for profiles
		"--set", "election.tick=100ms", "--set", "election.election_ticks=10") // the defaults of tidald serve, and of etcd
	if t.cache != "" {
		t.dev.Args = append(t.dev.Args, "--set", "state.cache="+t.cache)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	t.dev.Stderr = log
	out, err := t.dev.StdoutPipe()
	if err != nil {
		return err
	}
	if err := t.dev.Start(); err != nil {
		return err
	}
	ready := struct{ Members any }{&t.members}
	if err := json.NewDecoder(out).Decode(&ready); err != nil {
		return fmt.Errorf("tidald dev: %w", err)
	}
	return until("Tidal has no leader", func() error {
		resp, err := http.Get(t.url(0) + "/cluster/status")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var status struct{ Leader string }
		if err := json.NewDecoder(resp.Body).Decode(&status); err != nil {
			return err
		}
		for i, m := range t.members {
			if m.Name == status.Leader {
				t.leader = t.url(i)
				return nil
			}
		}
		return fmt.Errorf("the leader is %q", status.Leader)
	})
}

func (t *tidal) url(member int) string {
	return "http://" + strings.TrimPrefix(t.members[member].HTTP, "http://")
}

func (t *tidal) pids() (all []int) {
	for _, m := range t.members {
		all = append(all, m.PID)
	}
	return all
}

func (t *tidal) stop() {
	if t.dev != nil && t.dev.Process != nil {
		_ = t.dev.Process.Signal(syscall.SIGTERM)
		_ = t.dev.Wait()
	}
}

func (t *tidal) writer(ctx context.Context) (func(int) error, error) {
	client := &http.Client{Transport: &http.Transport{}}
	context.AfterFunc(ctx, client.CloseIdleConnections)
	return func(n int) error {
		body := fmt.Sprintf(`{"id":"k%09d","v":"%s"}`, n, value)
		req, err := http.NewRequestWithContext(ctx, "POST", t.leader+"/items", strings.NewReader(body))
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err == nil && resp.StatusCode/100 != 2 {
			err = fmt.Errorf("status %d: %s", resp.StatusCode, answer)
		}
		return err
	}, nil
}

func (t *tidal) follow(ctx context.Context, member int, how consumer, got func(int)) error {
	feed, err := t.feed(ctx, member)
	if err != nil {
		return err
	}
	query := "?follow=true&kind=item&after=" + feed.Newest
	if how.fromStart {
		query = "?follow=true&kind=item&after=" + feed.Oldest
	}
	if how.alone {
		query += "&mode=low-latency"
	}
	req, err := http.NewRequestWithContext(ctx, "GET", t.url(member)+"/feeds/default/events"+query, nil)
	if err != nil {
		return err
	}
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	lines, begun := bufio.NewReaderSize(resp.Body, 64<<10), false
	for {
		line, err := lines.ReadSlice('\n')
		if err != nil {
			return err
		}
		_, rest, found := bytes.Cut(line, []byte(`"item":"k`))
		if !found { // resolved
			if !begun {
				how.ready()
			}
			begun = true
			continue
		}
		n, err := strconv.Atoi(string(rest[:9]))
		if err != nil {
			return err
		}
		got(n)
	}
}

// positions are the ends of the feed on one member.
type positions struct{ Oldest, Newest string }

func (t *tidal) feed(ctx context.Context, member int) (p positions, err error) {
	req, err := http.NewRequestWithContext(ctx, "GET", t.url(member)+"/feeds/default", nil)
	if err != nil {
		return p, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return p, err
	}
	defer resp.Body.Close()
	return p, json.NewDecoder(resp.Body).Decode(&p)
}
