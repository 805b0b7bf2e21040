// Package clients puts the clients for Go, Python and TypeScript through the same scenarios, against real members. It builds the
// packages as a release does, installs them outside the checkout, and also runs their linters, their tests and their READMEs.
//
// The tests have the tag soak, and need Node.js 26 and the packages of ctl/client/python/requirements-dev.txt. `.ci/run libraries`
// installs those.
package clients
