//go:build !linux

package beat

func lower() {}
