# A custom drill (chaos test) for the drills.yaml workflow. Copy it to drills/leader-dies.yaml in your repository, and replace the load
# with your application's traffic and the probe with its health check. "tidalctl drill show --help" explains the keys.
name: leader-dies
goal: Show that reads and writes go on when the leader dies and comes back without its disk, and when a follower dies
load: while :; do curl -s -o /dev/null '{follower.url}/feed?limit=10'; sleep 0.1; done
probes:
  - name: a follower serves feeds
    run: curl -fsS -m 2 '{follower.url}/feed?limit=1' || curl -fsS -m 2 '{follower2.url}/feed?limit=1'
    every: 500ms
    may_fail_for: 5s
limits: {pause: 5s, p99: 3s, failed: 25%}
steps:
  - name: the leader dies
    run: tidalctl faults kill {leader}
    until: ["leader!={leader}"]
    writes: 20
    within: 30s
  - hold: 6s
  - name: it comes back with an empty disk
    run: tidalctl faults empty {leader} && tidalctl faults start {leader}
    until: [healthy]
    within: 2m

  # Your application may depend on any member, so the others die in turn.
  - name: a follower dies
    run: tidalctl faults kill {follower}
    writes: 20
    hold: 6s
  - name: that follower comes back
    run: tidalctl faults start {follower}
    until: [healthy]
    within: 2m
  - name: the other follower dies
    run: tidalctl faults kill {follower2}
    writes: 20
    hold: 6s
