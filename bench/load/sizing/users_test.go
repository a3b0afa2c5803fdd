package sizing

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestParseUsersFile(t *testing.T) {
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("Région\tAgents\r\nÎle-de-France\t12400\r\nCorse\t400\r\n")
	want := []Users{{"ile-de-france", 12_400}, {"corse", 400}}
	for name, text := range map[string]string{
		"plain":           "region,users\nile-de-france,12400\ncorse,400\n",
		"without heading": "# from the directory\nIle de France; 12400\n\nCORSE ; 400",
		"French Excel":    "\ufeffAgents par région, 2027;;\r\n;;\r\nCode région;Région;Nombre d'agents\r\n11;Île-de-France;12\u202f400\r\n94;Corse;400,00\r\n;Total général;12 800\r\n",
		"English Excel":   "sep=,\nUsers,Region,Notes,\n\"12,400\",Île-de-France,\"capital; large\",\n400.0,Corse\n",
		"UTF-16":          utf16,
	} {
		if got, err := ParseUsersFile("u.csv", []byte(text)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	for text, want := range map[string]string{
		"region,users\n\nparis,12,400":    "u.csv:3: found 3 columns",
		"region;users\nparis;1,5":         `u.csv:2: paris: "1,5" is not a whole number`,
		"region;users\nparis;1\nlyon":     `u.csv:3: lyon: "" is not`,
		"region,users\n,12":               "u.csv:2: the region with",
		"paris,1\nlyon,-2":                "u.csv:2: lyon:",
		"paris,1\nlyon,2\nParis,3":        "u.csv:3: paris is listed twice",
		"paris,99999999999999999999":      "exceed the limit",
		"zone;nombre\nparis;1":            "name the columns region and users",
		"paris,1\n\xcele-de-France,12400": "u.csv:2: this is not UTF-8",
		"region,users\n":                  "has no regions",
	} {
		if _, err := ParseUsersFile("u.csv", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want it to say %q", text, err, want)
		}
	}
}

func TestParseUsers(t *testing.T) {
	for text, want := range map[string][]Users{
		"200,000":              {{"local", 200_000}},
		"Paris=1200, lyon=300": {{"paris", 1200}, {"lyon", 300}},
		"paris=1,200":          nil,
	} {
		if got, err := ParseUsers(text); (err != nil) != (want == nil) || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func FuzzParseUsersFile(f *testing.F) {
	f.Add([]byte("Title\nregion;users\n\"paris\";1 200\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := ParseUsersFile("u.csv", b)
		if err == nil && slices.ContainsFunc(list, func(u Users) bool { return u.Region == "" || u.Count < 0 || u.Count > maxUsers }) {
			t.Error(list)
		}
	})
}
