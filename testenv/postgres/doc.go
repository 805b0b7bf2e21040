// Package postgres gives a test a PostgreSQL server of its own.
package postgres
