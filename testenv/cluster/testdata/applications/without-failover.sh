#!/bin/sh
# An application that stores a cart through one member. Its argument is the number of that member, from 1.
url=$(echo "$TIDALCTL_ENDPOINTS" | cut -d , -f "$1")
exec curl -fsS "$url/items" -d '{"id": "cart"}'
