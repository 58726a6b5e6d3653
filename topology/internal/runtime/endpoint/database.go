package endpoint

import (
	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/topology/verb"
)

// PostgresProperties returns the keys that tell how to reach PostgreSQL, followed by further ones.
func PostgresProperties(further []verb.Property) []verb.Property {
	return databaseProperties("postgres", further)
}

// MySQLProperties returns the keys that tell how to reach MySQL or MariaDB, followed by further
// ones.
func MySQLProperties(further []verb.Property) []verb.Property {
	return databaseProperties("mysql", further)
}

func databaseProperties(scheme string, further []verb.Property) []verb.Property {
	return append([]verb.Property{
		{Name: "url", Required: true, Changeable: true, Secret: true, Doc: "The URL of the database, " +
			"`" + scheme + "://USER:PASSWORD@HOST:PORT/DATABASE`. Weir never prints or stores it."},
		{Name: "username", Changeable: true, Secret: true,
			Doc: "The user, in place of the one in url. It needs no percent-encoding."},
		{Name: "password", Changeable: true, Secret: true,
			Doc: "The password, in place of the one in url. It needs no percent-encoding."},
	}, further...)
}

// ParsePostgres reads the keys of PostgresProperties. It returns the zero URL for a section without
// url.
func ParsePostgres(c *verb.Compiler, section verb.Arg) postgres.URL {
	given := section.Get("url")
	if !given.Given() {
		return postgres.URL{}
	}

	url, err := postgres.ParseURL(given.Text)
	if err != nil {
		c.Errorf(given, "%v", err)
	}
	return url.With("user", section.Get("username").Text).With("password", section.Get("password").Text)
}

// ParseMySQL reads the keys that tell how to reach MySQL or MariaDB.
func ParseMySQL(c *verb.Compiler, section verb.Arg) mysql.URL {
	given := section.Get("url")
	url, err := mysql.ParseURL(given.Text)
	if err != nil && given.Given() {
		c.Errorf(given, "%v", err)
	}
	return url.WithLogin(section.Get("username").Text, section.Get("password").Text)
}
