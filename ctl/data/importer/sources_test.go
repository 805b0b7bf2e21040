package importer

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// The headers of the shops that the manual names.
const (
	shopifyHeader = "Title,URL handle,Description,Vendor,Product category,Type,Tags,Published on online store,Status,SKU,Barcode,Option1 name," +
		"Option1 value,Option1 Linked To,Option2 name,Option2 value,Option2 Linked To,Option3 name,Option3 value,Option3 Linked To,Price," +
		"Compare-at price,Cost per item,Charge tax,Tax code,Inventory tracker,Inventory quantity,Continue selling when out of stock," +
		"Weight value (grams),Weight unit for display,Requires shipping,Fulfillment service,Product image URL,Image position,Image alt text," +
		"Variant image URL,Gift card,SEO title,SEO description"
	formerShopifyHeader = "Handle,Title,Body (HTML),Vendor,Product Category,Type,Tags,Published,Option1 Name,Option1 Value,Option2 Name,Option2 Value," +
		"Option3 Name,Option3 Value,Variant SKU,Variant Grams,Variant Inventory Tracker,Variant Inventory Qty,Variant Inventory Policy," +
		"Variant Fulfillment Service,Variant Price,Variant Compare At Price,Variant Requires Shipping,Variant Taxable,Variant Barcode,Image Src," +
		"Image Position,Image Alt Text,Gift Card,SEO Title,SEO Description,Variant Image,Variant Weight Unit,Variant Tax Code,Cost per item,Status"
	wooCommerceHeader = `ID,Type,SKU,"GTIN, UPC, EAN, or ISBN",Name,Published,"Is featured?","Visibility in catalog","Short description",Description,` +
		`"Date sale price starts","Date sale price ends","Tax status","Tax class","In stock?",Stock,"Sale price","Regular price",Categories,Tags,Images,Parent`
)

func TestMap_FindsTheIDOfEachShop(t *testing.T) {
	for text, want := range map[string]string{
		shopifyHeader + "\nScarf,scarf,,,,,,,,SC-S\n":                 "url handle",
		formerShopifyHeader + "\nscarf,Scarf,,,,,,,,,,,,,SC-S\n":      "handle",
		wooCommerceHeader + "\n29,simple,SC-S,,Scarf\n":               "id",
		"URL handle,SKU,Price\nscarf,SC-S,30\nscarf,SC-L,32\n":        "sku",
		"Handle,Title,SKU\nscarf,Scarf,SC-S\nscarf,,SC-L\n":           "handle",
		"Handle,Title,SKU\nscarf,Scarf,SC-S\nscarf,Scarf,SC-L\n":      "sku",
		`{"_id":{"$oid":"65aa"},"sku":"SC-S","title":"Scarf"}` + "\n": "_id",
	} {
		if got := open(t, text, Items, Choices{}).Columns[ID]; got != want {
			t.Errorf("%.60s…: the id is %q, want %q", text, got, want)
		}
	}

	earlier := Choices{Earlier: Guesses{"id-column": "sku"}}
	if f := open(t, shopifyHeader+"\nScarf,scarf,,,,,,,,SC-S\n", Items, earlier); f.Columns[ID] != "sku" || len(f.Warnings) != 1 {
		t.Errorf("a collection of SKUs gets the id %q and the warnings %q", f.Columns[ID], f.Warnings)
	}
}

const pageView = `{"event_name":"page_view","user_pseudo_id":"p"}` + "\n"

var (
	ga4     = Choices{Columns: map[Role]string{Item: "items.*.item_id", User: "user_id,user_pseudo_id"}}
	segment = Choices{Columns: map[Role]string{Item: "properties.product_id,properties.products.*.product_id", User: "userId,anonymousId"}}

	// pageViews fill the look-ahead.
	pageViews = strings.Repeat(pageView, 10_001)
)

func TestLines_OfAnalyticsThatLeaveOutFields(t *testing.T) {
	const view = pageView + `{"event_name":"view","user_pseudo_id":"p","items":[{"item_id":"mug"},{"item_id":"(not set)"}]}` + "\n"
	const login = `{"event_name":"view","user_pseudo_id":"p","user_id":"ann","items":[{"item_id":"mug"}]}` + "\n"
	const byVisitor, byAnn = `"item":"mug","signal":"view","user":"p"`, `"item":"mug","signal":"view","user":"ann"`
	asRelease := ga4
	asRelease.NotSetIsID = true

	for name, c := range map[string]struct {
		text    string
		choices Choices
		want    []string
	}{
		"no login":               {view, ga4, []string{byVisitor}},
		"late items and logins":  {pageViews + view + login, ga4, []string{byVisitor, byAnn}},
		"the flags of yesterday": {view, Choices{Earlier: Guesses{"item-column": ga4.Columns[Item], "user-column": ga4.Columns[User]}}, []string{byVisitor}},
		"as a release has read":  {view, asRelease, []string{byVisitor, `"item":"(not set)","signal":"view","user":"p"`}},
		"no order":               {`{"type":"track","event":"view","anonymousId":"p","properties":{"product_id":"mug"}}`, segment, []string{byVisitor}},
		"a user that is not set": {"item,event,user\nmug,view,(not set)\n", Choices{}, []string{`"item":"mug","signal":"view"`}},
	} {
		if got := convert(t, c.text, Signals, c.choices); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLines_LeaveOutAnEventWhoseItemIsNotSet(t *testing.T) {
	const events = "item,event\nmug,view\n(not set),view\n"
	if got, want := convert(t, events, Signals, Choices{}), []string{`"item":"mug","signal":"view"`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	s, types := survey(t, events, Choices{}, nil)
	if s.Refused != 0 || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "leaves out 1 event") {
		t.Errorf("%d rows are refused, with the warnings %q", s.Refused, s.Warnings)
	}

	// Release 0.5.0 has refused that row, and stored this tail.
	tail := Tail{Events: 1, Refused: 1}
	if line, err := tail.Corrected(open(t, events+"pan,view\n", Signals, Choices{}), types); line != 0 || err != nil {
		t.Errorf("the appended event in line %d is taken for a correction; error %v", line, err)
	}
}

func TestSurvey_ReportsFieldsThatAreAbsentOrLate(t *testing.T) {
	const event = `{"event":"view","item":"mug","user_id":"ann","tags":"a"}` + "\n"
	anonymous := strings.Repeat(`{"event":"view","item":"mug"}`+"\n", 10_001)
	for name, c := range map[string]struct {
		text    string
		columns map[Role]string
		texts   []string
		want    string
	}{
		"a typo":                 {event, map[Role]string{User: "usr_id"}, nil, `error: --user-column: there is no column "usr_id"`},
		"a typo in a long file":  {anonymous, map[Role]string{Item: "sku"}, nil, `error: --item-column: there is no column "sku"`},
		"a typo in a type":       {event, nil, []string{"tag"}, `error: there is no column "tag"`},
		"a typo in a list":       {event, map[Role]string{User: "usr_id,item"}, nil, `no row has the field "usr_id", but some have "user_id"`},
		"nobody has logged in":   {anonymous, map[Role]string{User: "user_id"}, nil, `no row has the field "user_id"`},
		"an attribute is absent": {event, nil, []string{"postcode"}, `no row has the field "postcode"`},
		"a late user":            {anonymous + event, nil, nil, `the events would have no user, but the column "user_id" may hold it; pass --user-column`},
	} {
		f, err := Open(strings.NewReader(c.text), "file", table.Options{Text: c.texts}, Signals, Choices{Columns: c.columns})
		if err == nil {
			_, err = f.Survey(now)
		}

		var got string
		if _, ok := errors.AsType[*ColumnError](err); ok {
			got = "error: " + err.Error()
		} else if err != nil {
			t.Fatal(err)
		} else {
			got = strings.Join(append(f.Warnings, f.Doubts...), "\n")
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
