// Package postgres runs a private PostgreSQL server for a test.
package postgres
