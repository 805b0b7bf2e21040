// Package stores opens the backup stores given on the command line, whether directories or S3 buckets, and
// handles their encryption keys.
package stores
