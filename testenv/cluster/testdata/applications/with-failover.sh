#!/bin/sh
# An application that stores a cart through the first member that takes it.
for url in $(echo "$TIDALCTL_ENDPOINTS,$TIDALCTL_ENDPOINTS" | tr , ' '); do
  curl -fsS --max-time 0.7 "$url/items" -d '{"id": "cart"}' && exit 0
done
exit 1
