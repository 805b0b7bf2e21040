package output

// views splits d's view into the parts for p.Out and p.Remarks.
func (p *Printer) views(d Document) (out, remarks View) {
	v := d.View(p.Format.Name == Wide)
	if !p.RowsOnly {
		return v, View{}
	}
	rows, tables := 0, 0
	for _, s := range v.Sections {
		if s.Remark || len(s.Columns) == 0 {
			remarks.Sections = append(remarks.Sections, s)
			continue
		}
		rows, tables = rows+len(s.Rows), tables+1
		s.Title, s.Lines = "", nil
		out.Sections = append(out.Sections, s)
	}
	if tables == 0 && len(d.Names) > 0 { // The document is not a list, not even an empty one.
		return v, View{}
	}
	remarks.Notes = v.Notes
	if v.Level != "ok" && (v.Level != "" || rows == 0) {
		remarks.Level, remarks.Headline = v.Level, v.Headline
	}
	return out, remarks
}

// printRemarks writes the parts of d that RowsOnly omits from p.Out to p.Remarks.
func (p *Printer) printRemarks(d Document) error {
	if !p.RowsOnly || p.Remarks == nil || p.Format.Name != Table && p.Format.Name != Wide {
		return nil
	}
	_, remarks := p.views(d)
	plain := *p
	plain.Color = false // Color was decided for Out.
	b, err := plain.text(remarks)
	_, _ = p.Remarks.Write(b) // There is no other place to report a failure.
	return err
}
