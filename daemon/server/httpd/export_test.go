package httpd

import "github.com/tidaldb/tidal/daemon/auth"

// RouteRow is one row of the table of routes, for tests.
type RouteRow struct {
	Method, Path, Runs string
	Role               auth.Role
	ForBackups         bool
	ForSearches        bool
	ForSignals         bool
	Params             []string
}

// Routes returns the table of routes.
func Routes() []RouteRow {
	var all []RouteRow
	for _, rt := range new(Server).routes() {
		all = append(all, RouteRow{rt.method, rt.path, rt.class.String(), rt.role, rt.forBackups(), rt.forSearches(), rt.narrowRole() == auth.Signal, rt.params})
	}
	return all
}
