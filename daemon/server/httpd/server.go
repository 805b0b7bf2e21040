// Package httpd is the HTTP surface of a member: it decodes requests strictly, runs them here or
// forwards them once to the leader, and encodes answers and problems.
//
// Guarantees: every route is a row of one table (routes) and every error a row of another
// (api.Codes, through problem); every answer names the member, the term and the applied index it
// reflects; a write that was forwarded is sent at most once, and its error says whether anything may
// have happened; nothing outside can crash it, and a handler that panics costs one answer.
//
// Handlers call data (reads and writes), ops (commands), status (reports), changefeed and eventhub. Package proxy
// forwards a request to the member that must run it. The routes are listed in ROUTES.md, and the error codes in
// daemon/api/CODES.md.
package httpd

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/backups"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/server/status/upkeep"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/transport/accept"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

const (
	maxHeaderBytes    = 32 << 10
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 30 * time.Second // a whole request
	writeTimeout      = 60 * time.Second // a whole answer, from the end of the request's header
	idleTimeout       = 2 * time.Minute  // longer than Client keeps a connection
)

// Options configures New.
type Options struct {
	// What the handlers call. Required.
	Self    *status.Self
	Cluster *status.Cluster
	Data    *data.Data
	Ops     *ops.Ops
	Client  *proxy.Client // required; its owner closes it after Stop
	// Request is how long a forwarded request may take, unless it says more. 0: 5 s.
	Request time.Duration
	// KeepAlive is how long a connection may wait for its next request. 0: 2 minutes.
	KeepAlive time.Duration
	// Feeds is where change feeds read. Required.
	Feeds *changefeed.Source
	// Election is the election timeout. A member that has no majority for several of them tells the readers of feeds.
	Election time.Duration

	// Serves reports whether clients should stay with this member. It is called for each request. nil: they should.
	Serves func() bool

	// InChart is set if the member runs in a pod of the Helm chart; see refuseOldHook.
	InChart bool

	// Backups is the member's record of backups. nil: it keeps none.
	Backups *upkeep.Backups
	// Policies keeps the backup policies and leases. nil: the member has none.
	Policies *backups.Service

	// Events is the event hub. Required.
	Events *eventhub.Hub

	// AwaitBaseline delays a request for data until the member's state has ident.Baseline. nil: no request waits.
	AwaitBaseline func(context.Context) error
	// Activate lets the log use capabilities, on the leader. Required for change feeds with consumers.
	Activate func(context.Context, ident.Capabilities) error
	// Finalize activates the capabilities that an upgrade holds back, on the leader. Required.
	Finalize func(context.Context) error

	Access // which requests are allowed
	// Rates are the requests per second that API keys may send, by their names. Other keys have no limit.
	Rates map[string]int
	// Audit gets refused requests and downloads of all data. Required; its owner closes it.
	Audit *journal.Audit

	// TLS serves. nil: plain text.
	TLS *tls.Config
	// MaxConnections bounds the connections of clients. 0: half of the files that the process may open.
	MaxConnections int
	// LeaderWait is how long a request that needs the leader waits for one: see proxy.RouterOptions.
	LeaderWait time.Duration
	// Heartbeat is how long a stream of events is silent at most. 0: 5 s.
	Heartbeat time.Duration
	// Recheck is how often the keys and certificates of clients that have a stream open are checked again. 0: 10 s.
	Recheck time.Duration
	// StreamIdle is how long a stream of records may be silent. 0: 2 min.
	StreamIdle time.Duration
	// Ack is what a write waits for that does not say: api.AckQuorum or api.AckLeader. Empty: quorum.
	Ack string

	// Slow is how long a request must take to be logged as slow. 0: 1 s.
	Slow time.Duration
	// Logs returns the lines of the log after the one with a number. nil: none are kept.
	Logs func(after uint64) api.Logs
	// Setup makes the response to GET /cluster/config. nil: it is empty.
	Setup func(ctx context.Context, check bool) (api.SetupReport, error)

	Logger  *slog.Logger          // nil: silent
	Metrics prometheus.Registerer // nil: kept, not exported
}

// Server serves the surface. New makes it, Serve runs it, Stop ends it.
type Server struct {
	opts     Options
	log      *slog.Logger
	metrics  *metrics
	forward  *forwarder
	relay    *memberRelay
	mux      *http.ServeMux
	http     *http.Server
	listener atomic.Pointer[accept.Listener] // nil before Serve
	document document
	rates    rates

	multiRoutes map[string]*countedRoute // by api.MultiRead.Route

	// The handlers, by what they serve.
	writes      *writes
	reads       *reads
	sources     *sources
	reports     *reports
	commands    *commands
	changeFeeds *changeFeeds
	fleet       *fleet

	// base is the context of every request; end ends it with errStopping.
	base context.Context
	end  context.CancelCauseFunc
	// draining ends when the server begins to stop.
	draining context.Context
	// removed ends with Dismiss.
	removed context.Context
	dismiss context.CancelCauseFunc

	mu struct {
		sync.Mutex
		stopping bool
		running  sync.WaitGroup // requests; nothing is added once stopping is set
		draining bool           // Stop has begun
		members  sync.WaitGroup // requests of other members; nothing is added once draining is set
	}
}

// errStopping is the cause of every wait that Stop cuts short.
var errStopping = api.NewError(api.CodeNotReady, "the member is stopping")

// New makes a server. It starts nothing.
func New(opts Options) *Server {
	opts.Heartbeat = cmp.Or(opts.Heartbeat, 5*time.Second)
	opts.Recheck = cmp.Or(opts.Recheck, 10*time.Second)
	opts.StreamIdle = cmp.Or(opts.StreamIdle, 2*time.Minute)
	opts.Ack = cmp.Or(opts.Ack, api.AckQuorum)
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{opts: opts, log: opts.Logger, metrics: newMetrics(opts.Metrics)}
	s.rates.perSecond, s.rates.paid = opts.Rates, map[string]time.Time{}
	s.base, s.end = context.WithCancelCause(context.Background())
	draining, drain := context.WithCancel(s.base)
	s.draining = draining
	s.removed, s.dismiss = context.WithCancelCause(context.Background())

	s.forward = &forwarder{opts.Self, opts.Cluster, proxy.NewRouter(proxy.RouterOptions{
		Client: opts.Client, Leader: opts.Self.Leader, Cluster: func() string { return opts.Self.Cluster().String() },
		Wait: opts.LeaderWait, Request: opts.Request, Metrics: opts.Metrics,
	})}
	following := &followers{draining: draining, metrics: s.metrics}
	s.relay = &memberRelay{forwarder: s.forward, client: opts.Client, followers: following}
	s.writes = &writes{s.forward, opts.Data, opts.Ack, opts.StreamIdle, draining, s.metrics, opts.Activate, opts.Access, opts.Feeds}
	s.reads = &reads{opts.Data, opts.Audit, opts.Backups, opts.Feeds}
	s.sources = &sources{writes: s.writes}
	s.reports = &reports{self: opts.Self, cluster: opts.Cluster, heartbeat: opts.Heartbeat, majority: newMajority(draining, opts.Data.Confirm, opts.Election)}
	s.commands = &commands{s.forward, opts.Ops}
	s.changeFeeds = &changeFeeds{s.forward, following, opts.Feeds, opts.Data, opts.Client, opts.Request, opts.Activate, opts.Audit,
		newMajority(draining, opts.Data.CatchUp, opts.Election), &feedLocks{}}
	s.fleet = &fleet{followers: following, hub: opts.Events, access: opts.Access}
	routes := s.routes()
	s.mux = s.newMux(routes)
	s.multiRoutes = s.multiRoutesOf(routes)

	s.http = &http.Server{
		Handler:           s,
		BaseContext:       func(net.Listener) context.Context { return s.base },
		ConnContext:       accept.Context,
		ConnState:         accept.TrackIdle,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       cmp.Or(opts.KeepAlive, idleTimeout),
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(opts.Logger.Handler(), slog.LevelDebug), // about connections, not about us
	}
	s.http.RegisterOnShutdown(drain)
	return s
}

// Serve answers requests on ln until Stop, and returns nil then. Its owner runs it in a goroutine
// and waits for it after Stop. It may be called for several listeners.
func (s *Server) Serve(ln net.Listener) error {
	listener := accept.Listen(ln, accept.Options{TLS: s.opts.TLS, Most: s.opts.MaxConnections, Log: s.http.ErrorLog, Metrics: s.metrics.connections})
	s.listener.Store(listener)
	if err := s.http.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve HTTP on %s: %w", ln.Addr(), err)
	}
	return nil
}

// Full reports whether the listener that Serve has got last would refuse a new client now.
func (s *Server) Full() bool {
	listener := s.listener.Load()
	return listener != nil && listener.Full()
}

// Stop refuses new requests and waits for those that run. When ctx ends first, it cuts them short
// and returns the cause. When it returns, no request is running.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.mu.draining = true
	s.mu.Unlock()
	err := s.http.Shutdown(ctx)
	members := make(chan struct{})
	go func() {
		s.mu.members.Wait()
		close(members)
	}()
	select {
	case <-members:
	case <-ctx.Done():
	}
	s.end(errStopping)
	if err != nil {
		err = fmt.Errorf("stop HTTP: %w", errors.Join(context.Cause(ctx), s.http.Close()))
	}
	<-members
	s.mu.Lock()
	s.mu.stopping = true
	s.mu.Unlock()
	s.mu.running.Wait()
	s.forward.router.Stop(errStopping)
	return err
}

// Dismiss sends clients to other members: it closes idle connections, ends streams with cause, and from now on closes
// every connection after its response. New connections are still served, so that operators can ask for the status.
func (s *Server) Dismiss(cause error) {
	s.http.SetKeepAlivesEnabled(false)
	s.dismiss(cause)
}

// ServeMember runs a request of another member, whose context package proxy has made. An error says that it did not
// run, because the server is stopping or is not in the sender's cluster.
func (s *Server) ServeMember(w http.ResponseWriter, r *http.Request) error {
	// A member that has lost its disk is still in the sender's roster. An error makes the sender treat it as
	// unreachable, whereas a wrong_cluster response would be relayed to a client, which would not retry it.
	if err := s.checkCluster(r); err != nil {
		return err
	}
	return s.forMember(r.Context(), func(ctx context.Context) { s.ServeHTTP(w, r.WithContext(ctx)) })
}

// WriteForMember puts writes of another member, of cluster, into the log. An error says that it did not.
func (s *Server) WriteForMember(ctx context.Context, cluster string, writes []proxy.Write) (results []proxy.Result, err error) {
	var refusal error
	if !s.opts.isMember(proxy.TLSOf(ctx)) { // it has checked the API keys of its clients
		refusal = api.NewProblem(api.CodeUnauthorized, "only members may forward client writes: this needs the peer credential")
	} else if err := s.checkClusterID(cluster); err != nil {
		return nil, err // As in ServeMember, so that the sender waits for the next leader.
	}
	if len(writes) == 0 && refusal != nil { // A probe of the forwarding has no result that could carry the refusal.
		return nil, refusal
	}

	err = s.forMember(ctx, func(ctx context.Context) {
		if refusal != nil {
			results = make([]proxy.Result, len(writes))
			for i := range results {
				results[i].Err = api.ProblemOf(refusal)
			}
			return
		}
		results = s.writes.writeAll(ctx, writes)
	})
	return results, err
}

// forMember runs something for another member, unless the server is stopping: that is the error.
func (s *Server) forMember(ctx context.Context, run func(context.Context)) error {
	s.mu.Lock()
	draining := s.mu.draining
	if !draining {
		s.mu.members.Add(1)
	}
	s.mu.Unlock()
	if draining {
		return errStopping
	}
	defer s.mu.members.Done()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.base, func() { cancel(context.Cause(s.base)) })()
	defer func() {
		if v := recover(); v != nil {
			if v != http.ErrAbortHandler {
				s.panicked("a request of another member", v)
			}
			panic(http.ErrAbortHandler) // package proxy breaks off the call
		}
	}()
	run(ctx)
	return nil
}

// enter counts a request in, unless the server is stopping.
func (s *Server) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.stopping {
		s.mu.running.Add(1)
	}
	return !s.mu.stopping
}

// request is a request on its way to a handler.
type request struct {
	*http.Request
	body   []byte // whole, within the route's bound
	params params
	marked bool          // another member forwarded it: it runs here or nowhere
	within time.Duration // how long it may run where it is forwarded to; 0: as any

	seen   api.Request // what is known so far for the table of requests
	stream bool        // the request has no time limit

	condition condition // of If-Match and If-None-Match

	hasher *command.Hasher // of the idempotency keys of a write

	key        auth.Principal     // its API key; zero if it has none, or was forwarded for an unlimited one
	streamKey  *streamKey         // nil unless it is a stream of this member's own client; see currentKey
	narrowRole auth.Role          // through which alone its key may use the route, see route.narrowRole
	scope      *data.Scope        // of its token; nil: it has none
	search     *api.SearchRequest // the decoded body, see searchBody; nil: not decoded yet

	// until is when the caller's time is over, zero where it gave none. The context of Request ends then,
	// caller only when the caller is gone; nil: the two are the same.
	until  time.Time
	caller context.Context
}

// newMux registers every route; a known path with another method and an unknown path are problems.
func (s *Server) newMux(routes []route) *http.ServeMux {
	mux := http.NewServeMux()
	allow := map[string][]string{}
	for _, rt := range routes {
		mux.Handle(rt.method+" "+rt.path, s.endpoint(rt))
		allow[rt.path] = append(allow[rt.path], rt.method)
	}
	for p, methods := range allow {
		list := strings.Join(methods, ", ")
		mux.Handle(p, s.endpoint(route{path: p, handle: func(w http.ResponseWriter, r *request) error {
			w.Header().Set("Allow", list)
			return api.NewProblem(api.CodeMethodNotAllowed, fmt.Sprintf("%s does not support %s, only %s", p, quoted(r.Method), list))
		}}))
	}
	mux.Handle("/", withSlashID(mux, s.endpoint(route{path: "none", handle: func(_ http.ResponseWriter, r *request) error {
		return noRoute(r)
	}})))
	return mux
}

// noRoute refuses a request for a path that does not exist.
func noRoute(r *request) error {
	return api.NewProblem(api.CodeNoRoute, "there is no route "+quoted(r.URL.Path)+"; GET /openapi.json lists the available routes")
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.enter() {
		panic(http.ErrAbortHandler) // Stop has closed the connection already
	}
	defer s.mu.running.Done()
	// Every response depends on the key of its request and on the moment. A cache with a default lifetime would give it to others.
	w.Header().Set("Cache-Control", "no-store")
	if p := r.URL.EscapedPath(); path.Clean(p) != p {
		// The mux would redirect; a path that is not clean is no route.
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = "/", ""
	}
	if c, ok := proxy.CallerOf(r.Context()); ok && c.Client != "" && s.opts.isMember(r.TLS) {
		r.RemoteAddr = c.Client // for the audit
	}
	s.mux.ServeHTTP(w, withoutRelayPrefix(r))
}

// endpoint makes the handler of a route: what every request goes through, outermost first.
func (s *Server) endpoint(rt route) http.Handler {
	counted := s.counted(rt)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rec := &recorder{ResponseWriter: w, head: r.Method == http.MethodHead}
		req := &rec.request
		req.Request = r
		req.seen.Route = counted.name
		req.seen.ID = requestID(r.Header)
		w.Header().Set(api.HeaderRequestID, req.seen.ID)
		defer s.finish(counted, rec, time.Now())

		p := s.opts.Self.Position()
		setPosition(rec.Header(), p.Member, p.Term, p.Applied)
		if targetOf(r) == p.Member {
			rec.Header().Set(api.HeaderRelay, p.Member)
		}
		s.opts.setCORS(rec.Header(), r)
		if err := s.serve(rec, r, rt); err != nil {
			pr := s.failed(counted, req, err)
			s.releaseClient(rec, req, err)
			if !rec.bodyEnded && mustLinger(r, rt) {
				linger(s.draining, rec, r.Body, func() { writeProblem(rec, pr) })
				return
			}
			writeProblem(rec, pr)
		}
	})
}

// countedRoute is a route with its metrics.
type countedRoute struct {
	route
	name    string // the method and the path
	metrics routeMetrics
}

func (s *Server) counted(rt route) *countedRoute {
	name := strings.TrimSpace(rt.method + " " + rt.path)
	return &countedRoute{route: rt, name: name, metrics: s.metrics.route(name)}
}

// finish adds a request to the member's statistics. It must be deferred, because it also turns a panic into a response.
func (s *Server) finish(rt *countedRoute, w *recorder, start time.Time) {
	if v := recover(); v != nil {
		if v == http.ErrAbortHandler {
			panic(v)
		}
		s.panicked(rt.path, v, "request_id", w.request.seen.ID)
		if w.status != 0 {
			panic(http.ErrAbortHandler) // the answer has begun: break it off, visibly
		}
		writeProblem(w, errPanicked())
	}

	took := time.Since(start)
	rt.metrics.observe(w.status, took)
	recordVitals(s.opts.Self, &rt.route, w, took)
	s.count(&rt.route, w, start, took)
}

func errPanicked() *api.Problem {
	return api.NewProblem(api.CodeInternal, "the request handler failed; see the member's log for details")
}

// failed records that r has failed with err, and returns the problem to respond with.
func (s *Server) failed(rt *countedRoute, r *request, err error) *api.Problem {
	p := api.ProblemOf(err)
	r.note(p)
	if p.Status == http.StatusUnauthorized || p.Status == http.StatusForbidden {
		s.opts.Audit.Refused(r.seen.Key, journal.RequestRefused{Code: p.Code, Route: rt.method + " " + rt.path, Client: hostOf(r.RemoteAddr)})
	}
	if p.Code == api.CodeInternal {
		s.log.Error("request failed", "request_id", r.seen.ID, "route", rt.path, "err", err)
	}
	return p
}

// panicked records a bug.
func (s *Server) panicked(route string, v any, attrs ...any) {
	s.metrics.panics.Inc()
	s.log.With(attrs...).Error("handler panicked", slog.String("route", route), slog.Any("panic", v), slog.String("stack", string(debug.Stack())))
}

// serve checks what every route has in common and hands the request to where it runs.
func (s *Server) serve(w *recorder, r *http.Request, rt route) (err error) {
	if err := accept.CheckFraming(w, r); err != nil {
		return err
	}
	req := &w.request
	if len(s.opts.Origins) > 0 && isPreflight(r) {
		return s.opts.preflight(w, r)
	}
	if rt.method == "" { // no route, or none with this method
		return rt.handle(w, req)
	}
	if _, ofMember := proxy.CallerOf(r.Context()); !ofMember {
		if err := s.opts.checkHost(r); err != nil {
			return err
		}
	}
	req.marked = s.opts.fromPeer(r)
	s.releaseClient(w, req, nil)
	keyName, err := s.opts.authorize(req, rt)
	req.seen.Key = keyName
	if err != nil {
		return err
	}
	if req.marked {
		if err := req.adoptGrants(); err != nil {
			return err
		}
	}
	checkScope, err := guardFor(req, rt)
	if err != nil {
		return err
	}
	if keyName != "" {
		r = r.WithContext(auth.WithKeyName(r.Context(), keyName))
		req.Request = r
	}
	if !req.marked { // The member that forwards a request has counted it.
		if err := s.rates.admit(keyName, time.Now()); err != nil {
			return err
		}
	}
	if err := s.checkCluster(r); err != nil {
		return err
	}
	if req.params, err = parseParams(r.URL.RawQuery, rt.params); err != nil {
		return err
	}
	if err := req.readCondition(rt); err != nil {
		return err
	}
	follow, err := req.params.flag("follow")
	if err != nil {
		return err
	}
	var stop func()
	req.stream = rt.path == pathIngest || rt.path == pathSubscribe || follow
	if req.stream {
		stop, err = s.watch(w, req, rt)
	} else {
		stop, err = req.bound()
	}
	if err != nil {
		return err
	}
	defer stop()
	if rt.class == inRegion || rt.path == data.PathShards || rt.path == pathMulti {
		defer s.open(w, req)()
	}
	r = req.Request
	if rt.maxBody > 0 {
		req.body, err = readBody(w, r, rt.maxBody)
		w.bodyEnded = err == nil || api.ProblemOf(err).Code != api.CodeTooLarge
		if err != nil {
			return err
		}
	}
	if rt.path == pathMulti {
		err = checkMulti(req)
	} else {
		err = s.checkTarget(req, checkScope)
	}
	if err != nil {
		return err
	}
	if name := targetOf(r); name != "" && name != s.opts.Self.Position().Member {
		if req.narrowRole == auth.Signal { // the other member would not check the signals
			return notAllowed("writes through %sNAME need a key with the role write", api.PathRelay)
		}
		return s.relay.to(w, req, rt, name, follow)
	}
	name, hasRegion := req.params["region"]
	isForOther := rt.class == inRegion && hasRegion && name != s.opts.Self.Position().Member
	if await := s.opts.AwaitBaseline; await != nil && !isForOther && rt.needsBaseline(req.params) {
		if err := await(r.Context()); err != nil {
			return err
		}
	}
	if rt.class == inRegion && hasRegion {
		return s.forward.onMember(w, req, name, rt.handle)
	}
	if rt.class == writeOnLeader {
		req.hasher = s.writes.newHasher(req)
		if req.condition.given() { // the leader compares the version
			return s.writes.writeOnLeader(w, req, rt.handle)
		}
	}
	if rt.class == onLeader {
		return s.forward.onLeader(w, req, rt.handle)
	}
	return rt.handle(w, req)
}

// checkTarget returns an error unless r's key may use the collection and the user that r names. checkScope is the result of
// guardFor.
func (s *Server) checkTarget(r *request, checkScope guard) error {
	if checkScope != nil {
		if err := checkScope(s, r); err != nil {
			return err
		}
	}
	if r.narrowRole == auth.Search {
		return checkSearchScope(r)
	}
	return nil
}

// checkCluster refuses a request that names another cluster.
func (s *Server) checkCluster(r *http.Request) error {
	if want := r.Header.Get(api.HeaderCluster); want != "" {
		return s.checkClusterID(want)
	}
	return nil
}

func (s *Server) checkClusterID(want string) error {
	if have := s.opts.Self.Cluster().String(); have != want {
		return api.NewProblem(api.CodeWrongCluster, fmt.Sprintf("this member belongs to cluster %s, not %s", have, quoted(want)))
	}
	return nil
}

// recorder remembers the status of an answer; 0: none has begun.
type recorder struct {
	http.ResponseWriter
	request   request
	status    int
	head      bool // the method of the request is HEAD
	bodyEnded bool // the body of the request was read to its end, or to an error of the connection

	budget *budget.Budget  // nil: the request has none
	ctx    context.Context // of the budget
}

// Unwrap is for http.ResponseController.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// FlushError is for http.ResponseController. It fails for HEAD, as Write does, so every stream ends after its header just as it
// does when its client is gone.
func (r *recorder) FlushError() error {
	if r.head {
		return http.ErrBodyNotAllowed
	}
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(b []byte) (int, error) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	if r.status >= http.StatusBadRequest && r.request.seen.Code == "" { // The problem is that of another member.
		p := api.Problem{Status: r.status}
		_ = json.Unmarshal(b, &p) // Without a problem, the status alone counts.
		r.request.note(&p)
	}
	n, err := r.send(b) // also for HEAD: a member that has forwarded the request reads a problem from the body
	if r.head {
		return n, http.ErrBodyNotAllowed
	}
	return n, err
}

// setPosition sets the headers with the answering member and what the response reflects.
func setPosition(h http.Header, member string, term, index uint64) {
	h[api.HeaderMember] = []string{member}
	setReflected(h, term, index)
}

func setReflected(h http.Header, term, index uint64) {
	h[api.HeaderTerm] = []string{strconv.FormatUint(term, 10)}
	h[api.HeaderIndex] = []string{strconv.FormatUint(index, 10)}
}
