// Package viewmodel turns responses of the API into the content of a screen, with pure functions.
//
// A State is everything known from the samples so far. Add adds a sample and returns the next State; from it follow
// rates, lag over time, and the last values of a member that is silent now, which the API does not have. Build makes
// a Screen from a State, the choices of the user and the time: text and shapes, ready to be drawn.
//
// Guarantees: an unknown value is "?", never 0. Old data is never shown as healthy. The member in the worst condition
// comes first, and a row keeps its place while nothing changes. The package reads no clock, starts no goroutine, and
// its output does not depend on the order of a map.
//
// This package has the state of the cluster, the first tab, and what the other tabs are made of: Tab, Page, Table and Section.
// Each of those tabs is a child package, and so is the screen of a fleet. The children do not import each other.
package viewmodel
