# Three members in containers on one machine, for trying Tidal out. If that machine fails, all three are lost.
#   docker compose -f deploy/container/compose.yaml up --build --detach
#   docker compose -f deploy/container/compose.yaml run --rm tidalctl wait --for=healthy --timeout 2m
#   docker compose -f deploy/container/compose.yaml run --rm tidalctl status
# docs/operate/containers.md has the steps for an import, a backup and a restore.
name: tidal

x-member: &member
  image: tidal:dev
  pull_policy: never # tidal-0 builds the image for all members.
  restart: always
  read_only: true
  tmpfs: ["/tmp:mode=1777"] # for local drills, and to restore a collection
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  depends_on:
    keys: {condition: service_completed_successfully}
  environment:
    TIDALCTL_ENDPOINTS: http://127.0.0.1:9500
    TIDALCTL_TOKEN_FILE: /run/tidal/keys/operator.key

services:
  tidal-0:
    <<: *member
    build: {context: ../.., dockerfile: deploy/container/Dockerfile}
    command: [serve, --config=/etc/tidal/tidal.yaml, --name=tidal-0]
    ports: ["127.0.0.1:9501:9500"]
    volumes: ["./tidal.yaml:/etc/tidal/tidal.yaml:ro", "keys:/run/tidal/keys:ro", "tidal-0:/var/lib/tidal"]
  tidal-1:
    <<: *member
    command: [serve, --config=/etc/tidal/tidal.yaml, --name=tidal-1]
    ports: ["127.0.0.1:9502:9500"]
    volumes: ["./tidal.yaml:/etc/tidal/tidal.yaml:ro", "keys:/run/tidal/keys:ro", "tidal-1:/var/lib/tidal"]
  tidal-2:
    <<: *member
    command: [serve, --config=/etc/tidal/tidal.yaml, --name=tidal-2]
    ports: ["127.0.0.1:9503:9500"]
    volumes: ["./tidal.yaml:/etc/tidal/tidal.yaml:ro", "keys:/run/tidal/keys:ro", "tidal-2:/var/lib/tidal"]

  # Runs a tidalctl command without using the members' memory. It reads and writes files in HOST_DIR on the host,
  # as the user HOST_UID and the group HOST_GID. The root file system is writable, so that the temporary member with which a
  # collection is restored keeps its data on disk.
  tidalctl:
    image: tidal:dev
    pull_policy: never
    profiles: [tools] # "docker compose up" does not start this service.
    entrypoint: [/usr/bin/tidalctl]
    healthcheck: {disable: true}
    user: "${HOST_UID:-65532}:${HOST_GID:-65532}"
    group_add: ["65532"] # for the key
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      TIDALCTL_ENDPOINTS: http://tidal-0:9500,http://tidal-1:9500,http://tidal-2:9500
      TIDALCTL_TOKEN_FILE: /run/tidal/keys/operator.key
    working_dir: /files
    volumes: ["keys:/run/tidal/keys:ro", "${HOST_DIR:-./files}:/files"]

  # Generates the keys on first start. To print the API key for clients:
  #   docker compose -f deploy/container/compose.yaml run --rm keys cat /keys/operator.key
  keys:
    image: busybox:1.37
    network_mode: none
    volumes: ["keys:/keys"]
    command:
      - sh
      - -ec
      - |
        umask 077
        [ -s /keys/peer.key ] || head -c 32 /dev/urandom > /keys/peer.key
        [ -s /keys/operator.key ] || head -c 32 /dev/urandom | sha256sum | cut -c1-64 > /keys/operator.key
        chmod g+r /keys/operator.key
        chown -R 65532:65532 /keys

volumes: {keys: {}, tidal-0: {}, tidal-1: {}, tidal-2: {}}
networks: {default: {ipam: {config: [{subnet: 10.99.0.0/24}]}}} # move.sh chooses addresses
