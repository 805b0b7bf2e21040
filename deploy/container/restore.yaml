# Restores the members in compose.yaml from a backup in HOST_DIR, if their volumes are empty. docs/operate/containers.md has the steps.
#   RESTORE_FROM=backups docker compose -f deploy/container/compose.yaml -f deploy/container/restore.yaml up --detach
services:
  tidal-0: # The other members fetch the data from this one.
    environment:
      TIDAL_RESTORE: /files/${RESTORE_FROM:?name a backup store in HOST_DIR, such as backups}
    group_add: ["${HOST_GID:-65532}"] # Only the owner of a backup and the group may read it.
    volumes: ["${HOST_DIR:-./files}:/files:ro"]
