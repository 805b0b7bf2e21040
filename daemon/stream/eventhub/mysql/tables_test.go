package mysql

import (
	"errors"
	"testing"
)

// A password that was replaced in its file is used by the next connection.
func TestOpen_ReadsThePasswordForEachConnection(t *testing.T) {
	t.Parallel()
	reads, unreadable := 0, errors.New("the file is not readable")
	db, err := open(Options{Addr: "127.0.0.1:1", Password: func() (string, error) {
		reads++
		return "", unreadable
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer db.pool.Close()
	for range 2 {
		if err := db.pool.PingContext(t.Context()); !errors.Is(err, unreadable) {
			t.Errorf("connect: %v, want %v", err, unreadable)
		}
	}
	if reads != 2 {
		t.Errorf("the password was read %d times for 2 connections", reads)
	}
}
