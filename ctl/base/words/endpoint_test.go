package words

import "testing"

func TestOtherEndpoint(t *testing.T) {
	t.Parallel()
	for endpoint, want := range map[string]string{
		"https://db1.example:9500":    "https://HOST:9500",
		"http://ann:secret@[::1]:81/": "http://HOST:81",
		"https://tidal.example/a":     "https://HOST",
		"db1:9500":                    "URL",
		"":                            "URL",
	} {
		if got := OtherEndpoint(endpoint); got != want {
			t.Errorf("%q: %s, want %s", endpoint, got, want)
		}
	}
}
