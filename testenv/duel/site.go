package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
)

// site is the work that an application does in addition to sending signals.
type site interface {
	changeItem(context.Context) error
	deleteUser(context.Context) error
	readFeed(context.Context) error
	// consume receives all writes from now on, until the context ends.
	consume(context.Context) error
}

// besides selects the background activity that runs alongside a workload.
type besides struct {
	items    bool // update 20 items per second
	feeds    bool // read 20 feeds per second
	users    bool // delete two users per second
	consumer bool
}

// around wraps load so that s runs the background activity in b alongside it. The result counts only load's
// writes, but all CPU time.
func (b besides) around(ctx context.Context, s site, load func() (turn, error)) func() (turn, error) {
	return func() (turn, error) {
		loading, stop := context.WithCancel(ctx)
		var others errgroup.Group
		every := func(wanted bool, pause time.Duration, do func(context.Context) error) {
			others.Go(func() (err error) {
				for tick := time.Tick(pause); wanted && err == nil && loading.Err() == nil; <-tick {
					err = do(ctx)
				}
				return err
			})
		}
		every(b.items, time.Second/20, s.changeItem)
		every(b.feeds, time.Second/20, s.readFeed)
		every(b.users, time.Second/2, s.deleteUser)
		if b.consumer {
			others.Go(func() error {
				if err := s.consume(loading); loading.Err() == nil {
					return errors.Join(errors.New("the consumer has ended"), err)
				}
				return nil
			})
		}
		t, err := load()
		stop()
		return t, errors.Join(err, others.Wait())
	}
}

func (t *tidal) changeItem(ctx context.Context) error {
	n := rand.IntN(1000)
	item := fmt.Appendf(nil, `{"id":%q,"price":%d,"title":"a chair of the series %d"}`, itemID(skewed(keys)), n, n)
	return call(ctx, http.DefaultClient, "POST", t.leader+"/items", item, io.Discard)
}

func (t *tidal) deleteUser(ctx context.Context) error {
	return call(ctx, http.DefaultClient, "DELETE", fmt.Sprint(t.leader, "/users/user-", rand.IntN(users)), nil, io.Discard)
}

func (t *tidal) readFeed(ctx context.Context) error {
	return call(ctx, http.DefaultClient, "GET", t.leader+"/feed?user="+someUser(), nil, io.Discard)
}

func (t *tidal) consume(ctx context.Context) error {
	feed, err := t.feed(ctx, 0)
	if err != nil {
		return err
	}
	return call(ctx, http.DefaultClient, "GET", t.leader+"/feeds/default/events?follow=true&after="+feed.Newest, nil, io.Discard)
}

// etcdSite uses etcd's closest equivalents: a put, a delete, a 20-key read and a watch.
type etcdSite struct{ c *clientv3.Client }

func (e etcdSite) changeItem(ctx context.Context) error {
	_, err := e.c.Put(ctx, itemID(skewed(keys)), value)
	return err
}

func (e etcdSite) deleteUser(ctx context.Context) error {
	_, err := e.c.Delete(ctx, itemID(rand.IntN(keys)))
	return err
}

func (e etcdSite) readFeed(ctx context.Context) error {
	id := itemID(skewed(keys))
	_, err := e.c.Get(ctx, id[:min(len(id), 3)], clientv3.WithPrefix(), clientv3.WithLimit(20), clientv3.WithSerializable())
	return err
}

func (e etcdSite) consume(ctx context.Context) error {
	for response := range e.c.Watch(ctx, "", clientv3.WithPrefix()) {
		if err := response.Err(); err != nil {
			return err
		}
	}
	return nil
}
