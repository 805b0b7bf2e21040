package main

import (
	"fmt"
	"strings"
	"syscall"
)

// accessRemedy returns what to do about a file or a directory that the system has refused, or "" for other errors. In a
// container, nothing else shows the user of the process. The problems of a configuration have only the text of their causes.
func accessRemedy(err error, uid, gid int) string {
	isDenied := strings.Contains(err.Error(), syscall.EACCES.Error())
	if !isDenied || uid == 0 {
		return ""
	}
	return fmt.Sprintf("tidald runs as user %d and group %d. Give it its files and its data directory with \"chown -R %[1]d:%[2]d PATH\" "+
		"(for a container, on the host), or run it as their owner (docker run --user).", uid, gid)
}
