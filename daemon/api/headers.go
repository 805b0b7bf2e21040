package api

// Headers of every response: the answering member, its term, and the applied index that the response reflects (for an
// acknowledged write, the index of its entry).
const (
	HeaderMember = "Tidal-Member"
	HeaderTerm   = "Tidal-Term"
	HeaderIndex  = "Tidal-Index"
)

// Headers of an acknowledged write: what is guaranteed (quorum), how many other members have it on disk by now, and
// the names of those that do not yet, comma-separated.
const (
	HeaderAck          = "Tidal-Ack"
	HeaderReplicatedTo = "Tidal-Replicated-To"
	HeaderPending      = "Tidal-Pending"
)

// HeaderCluster of a request names the cluster it is meant for; another one answers wrong_cluster.
const HeaderCluster = "Tidal-Cluster"

// HeaderTimeout of a request is how long its caller waits, in milliseconds. After that, no member works on the
// response any longer. An operation that the request started may continue.
const HeaderTimeout = "Tidal-Timeout-Ms"

// HeaderPeerKey carries the peer key in the HTTP requests that a joining member sends to a seed.
const HeaderPeerKey = "X-Tidal-Peer-Key"

// PathRelay, followed by the name of a member, is the prefix of a request that must run on that member: any other member
// relays /relay/NAME/cluster/events to NAME as /cluster/events. A member that cannot relay responds with no_route.
const PathRelay = "/relay/"

// HeaderRelay of a response names the member that received a request for PathRelay. Without it, the request did not get
// a response from the member in the path, and the problem is that of the member that was to relay it.
const HeaderRelay = "Tidal-Relay"
