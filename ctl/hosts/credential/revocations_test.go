package credential

import "testing"

func TestWithRevocationsOf_TakesOnlyWhatReducesAKey(t *testing.T) {
	const (
		operator = "operator operate 0123456789abcdef0001\n"
		shop     = "shop read,write 0123456789abcdef0002\n"
		reader   = "shop read 0123456789abcdef0002\n"
		renamed  = "store read 0123456789abcdef0002\n"
		replaced = "shop read,write 0123456789abcdef0003\n"
		added    = "new read 0123456789abcdef0004\n"
		written  = operator + shop
	)

	for name, c := range map[string]struct{ draft, except, want KeyFile }{
		"a deleted line":               {operator + added, "", operator},
		"a line that became a comment": {operator + "# " + shop, "", operator},
		"a deleted role":               {added + operator + reader, "", operator + reader},
		"a replaced secret":            {operator + replaced + added, "", operator + replaced},
		"fewer roles and another name": {operator + renamed, "", operator + renamed},
		"a deletion beside a typo":     {operator + "new read\n", "", operator},
		"an added key":                 {written + added, "", written},
		"an added role":                {operator + "shop read,write,operate 0123456789abcdef0002\n", "", written},
		"a typo in a role":             {operator + "shop reed,write 0123456789abcdef0002\n", "", written},
		"a missing field":              {operator + "shop 0123456789abcdef0002\n", "", written},
		"the key of a rotation":        {operator, "shop", written},
	} {
		if got := KeyFile(written).WithRevocationsOf(c.draft, string(c.except)); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, got, c.want)
		}
	}
}

func FuzzWithRevocationsOf(f *testing.F) {
	f.Add("a read 0123456789abcdef0001\nb read,write 0123456789abcdef0002", "b read 0123456789abcdef0002\nc read 0123456789abcdef0003")
	f.Fuzz(func(t *testing.T, written, draft string) {
		result := KeyFile(written).WithRevocationsOf(KeyFile(draft), "")
		for _, line := range result.lines() {
			if !KeyFile(written).Has(line.secret) && !KeyFile(draft).Has(line.secret) {
				t.Errorf("the key %s has a secret of neither file", line.name)
			}
		}
	})
}
