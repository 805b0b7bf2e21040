package importer

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestFile_GroupsAVariableProductWithItsVariations(t *testing.T) {
	const header = "ID,Type,SKU,Parent\n"
	for name, tc := range map[string]struct {
		text string
		want []string // each item's parent
	}{
		"by SKU":          {header + "1,variable,tee,\n2,variation,tee-s,tee\n3,simple,mug,\n", []string{`"tee"`, `"tee"`, ""}},
		"by id":           {header + "1,variable,,\n2,variation,tee-s,id:1\n", []string{`"id:1"`, `"id:1"`}},
		"numeric SKUs":    {header + "1,variable,100,\n2,variation,101,100\n", []string{"100", "100"}},
		"its own parent":  {header + "1,variable,tee,sets\n", []string{`"sets"`}},
		"another program": {"ID,Type,Parent\n1,variable,\n2,constant,1\n", []string{"", "1"}},
	} {
		lines, err := open(t, tc.text, Items, Choices{}).Preview(Types{}, len(tc.want))
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, line := range lines {
			_, parent, _ := strings.Cut(line, `"parent":`)
			got = append(got, strings.TrimRight(parent, "}"))
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: the parents are %q, want %q", name, got, tc.want)
		}
	}

	warnings := catalog(t, header+"1,variable,tee,\n2,variation,tee-s,tee\n", Choices{}).Warnings()
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "1 variant ") {
		t.Errorf("the warnings are %q, want one that counts 1 variant", warnings)
	}
}

// Only a product's own row has its categories, and most rows are variations.
func TestComparison_DoubtsAColumnThatMostProductsLose(t *testing.T) {
	const variation = `{"type":"variation"}`
	stored := []string{`{"type":"variable","categories":"Tees"}`, `{"type":"simple","categories":"Mugs"}`, variation, variation, variation}
	const variations = "2,variation,,tee,\n3,variation,,tee,\n4,variation,,tee,\n"

	for products, want := range map[string]string{
		"0,variable,tee,,\n1,simple,,,\n":     `2 of 2 existing products would lose their value for "categories"`,
		"0,variable,tee,,Tees\n1,simple,,,\n": "",
	} {
		comparison := catalog(t, "id,type,sku,parent,categories\n"+products+variations, Choices{}).Compare()
		for id, attrs := range stored {
			comparison.Add(strconv.Itoa(id), []byte(attrs))
		}

		if got := strings.Join(comparison.massLosses(), "; "); got != want {
			t.Errorf("%q: the losses are %q, want %q", products, got, want)
		}
	}
}
