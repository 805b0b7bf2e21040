#!/bin/sh
# An application that stores a cart with hedged requests: it asks another member every 0.2s, and the first success counts.
# It gives a request no time limit, because that would fail it on a machine that is merely slow.
delay=0
for url in $(echo "$TIDALCTL_ENDPOINTS" | tr , ' '); do
  (sleep "0.$delay" && curl -fs --retry 5 --retry-delay 1 -o /dev/null "$url/items" -d '{"id": "cart"}' && echo stored) 2> /dev/null &
  delay=$((delay + 2))
done | read -r _
