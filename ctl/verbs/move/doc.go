// Package move implements the bulk data commands: import, export and copy. It also implements evaluate, which
// reads the same files as import.
package move
