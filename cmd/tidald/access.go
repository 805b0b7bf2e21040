package main

import (
	"errors"
	"fmt"
	"syscall"
)

// accessRemedy returns what to do about a file or a directory that the system has refused, or "" for other errors. In a
// container, nothing else shows the user of the process.
func accessRemedy(err error, uid, gid int) string {
	if !errors.Is(err, syscall.EACCES) || uid == 0 {
		return ""
	}
	return fmt.Sprintf("tidald runs as user %d and group %d. Give it access with \"chown -R %[1]d:%[2]d PATH\" "+
		"(for a container, on the host), or run it as their owner (docker run --user).", uid, gid)
}
