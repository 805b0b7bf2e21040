package main

import (
	"errors"
	"fmt"
	"syscall"
)

// accessRemedy returns advice for a permission error, or "" for other errors. It includes uid and gid,
// because in a container it is hard to find out which user the process runs as.
func accessRemedy(err error, uid, gid int) string {
	if !errors.Is(err, syscall.EACCES) || uid == 0 {
		return ""
	}
	return fmt.Sprintf("tidald runs as user %d and group %d. Give it access with \"chown -R %[1]d:%[2]d PATH\" "+
		"(for a container, on the host), or run it as their owner (docker run --user).", uid, gid)
}
