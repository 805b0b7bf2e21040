package operator

import table "github.com/tidaldb/tidal/runbooks/faults"

// starver is the starver of drills, for the simulated site.
type starver struct{ table.Starver }

func (s *starver) start(setPaused func(bool)) { s.Start(setPaused) }

func (s *starver) stop() { s.Stop() }
