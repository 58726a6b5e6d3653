//go:build bench

package features

import (
	"fmt"
	"strings"
)

// family is a query with related functions.
type family struct {
	name  string
	bound float64
	// expressions has one on each line. If DuckDB spells it differently, its form follows " <> ".
	expressions string
}

var families = []family{
	{"strings", 3, `
		LOWER(email)
		UPPER(note)
		TRIM(note)
		REVERSE(email)
		RIGHT(note, 4)
		CHAR_LENGTH(browser) <> length(browser)
		SUBSTRING(browser, 13, 18)
		POSITION('Mobile' IN browser)
		LPAD(status, 10, '*')
		REPLACE(note, ' ', '+')
		TRANSLATE(ip, '.', '_')
		SPLIT_INDEX(url, '/', 3) <> split_part(url, '/', 4)
		CONCAT_WS('/', channel, currency, status)
		PRINTF('%s x%03d', status, quantity)`},
	{"like", 1.5, `
		browser LIKE '%Mobile%'
		url LIKE 'https://%/article-2%step=_'
		note ILIKE '%UPRIGHT%'
		email SIMILAR TO '%@post[5-8].example' <> email SIMILAR TO '.*@post[5-8].example'`},
	{"like_computed", 1, `
		url LIKE CONCAT('%/', tags[1], '/%')
		REGEXP(note, CONCAT(tags[2], ' (for|with)')) <> regexp_matches(note, CONCAT(tags[2], ' (for|with)'))`},
	{"regex_test", 1.5, `
		REGEXP(browser, '(?i)robot|scraper|curl|preview') <> regexp_matches(browser, '(?i)robot|scraper|curl|preview')
		REGEXP(email, '^[\w.-]+@[\w-]+\.[a-z.]+$') <> regexp_matches(email, '^[\w.-]+@[\w-]+\.[a-z.]+$')
		REGEXP(note, '\d{3} \d{4}') <> regexp_matches(note, '\d{3} \d{4}')`},
	{"regex_extract", 3, `
		REGEXP_EXTRACT(email, '@(.+)$', 1)
		REGEXP_EXTRACT(url, '[?&]referrer=([^&]+)', 1)
		REGEXP_EXTRACT(browser, '(Firefox|Chrome|Version)/(\d+)', 2)`},
	{"regex_replace", 3, `
		REGEXP_REPLACE(email, '[^a-z0-9]', '') <> regexp_replace(email, '[^a-z0-9]', '', 'g')
		REGEXP_REPLACE(note, '\+?\d[\d ]{6,}\d', '***') <> regexp_replace(note, '\+?\d[\d ]{6,}\d', '***', 'g')
		REGEXP_REPLACE(note, '[\w.]+@[\w.]+', '***') <> regexp_replace(note, '[\w.]+@[\w.]+', '***', 'g')`},
	{"dates", 3, `
		WEEK(placed)
		placed + INTERVAL '3' MONTH
		FLOOR(placed TO HOUR) <> date_trunc('hour', placed)
		DATE_FORMAT(placed, 'yyyy/MM/dd HH') <> strftime(placed, '%Y/%m/%d %H')
		FROM_UNIXTIME(epoch) <> make_timestamp(epoch * 1000000)::TEXT
		TO_TIMESTAMP(sent, 'dd/MM/yyyy HH:mm:ss') <> strptime(sent, '%d/%m/%Y %H:%M:%S')
		UNIX_TIMESTAMP(sent, 'dd/MM/yyyy HH:mm:ss') <> epoch(strptime(sent, '%d/%m/%Y %H:%M:%S'))
		TIMESTAMPDIFF(DAY, placed, TIMESTAMP '2027-01-01 00:00:00') <> date_sub('day', placed, TIMESTAMP '2027-01-01')`},
	{"zones", 5, `
		CONVERT_TZ(CAST(placed AS STRING), 'UTC', 'America/Chicago') <> \
			timezone('America/Chicago', placed::TIMESTAMPTZ)::TEXT
		CONVERT_TZ(CAST(placed AS STRING), 'UTC', IF(express, 'Asia/Seoul', 'Europe/Zurich')) <> \
			timezone(IF(express, 'Asia/Seoul', 'Europe/Zurich'), placed::TIMESTAMPTZ)::TEXT
		DATE_FORMAT(TO_TIMESTAMP_LTZ(epoch, 0), 'yyyy/MM/dd HH:mm', 'Europe/Zurich') <> \
			strftime(timezone('Europe/Zurich', to_timestamp(epoch)), '%Y/%m/%d %H:%M')`},
	{"json_paths", 3, `
		JSON_KEYS(details)
		JSON_EXISTS(details, '$.voucher')
		details IS JSON <> json_valid(details)
		JSON_QUERY(details, '$.client') <> details -> '$.client'
		JSON_VALUE(details, '$.client.system') <> details ->> '$.client.system'
		JSON_VALUE(details, '$.ratings[1]' RETURNING INT) <> (details ->> '$.ratings[1]')::INT
		VARIANT_GET(PARSE_JSON(details), '$.client.build', 'INT') <> (details ->> '$.client.build')::INT`},
	{"json_texts", 3, `
		JSON_STRING(address) <> to_json(address)::TEXT
		JSON_STRING(items) <> to_json(items)::TEXT
		JSON_ARRAY(id, quantity, email) <> json_array(id, quantity, email)::TEXT
		JSON_OBJECT('id' VALUE id, 'note' VALUE note, 'status' VALUE status, 'total' VALUE total) <> \
			json_object('id', id, 'note', note, 'status', status, 'total', total)::TEXT`},
	{"decimals", 3, `
		total - tax
		total * rate
		tax / total
		total / quantity
		MOD(total, 10) <> total % 10
		GREATEST(tax, total)
		ROUND(total * rate, 2)
		ROUND(100 * tax / (tax + total), 1)
		CAST(total * rate * rate AS DECIMAL(38,10))`},
	{"arrays", 3, `
		items[1].price
		CARDINALITY(items) <> len(items)
		SPLIT(note, ' ')
		ARRAY_SORT(tags)
		ARRAY_DISTINCT(tags)
		ARRAY_APPEND(tags, channel)
		ARRAY_CONTAINS(tags, 'glass')
		ARRAY_INTERSECT(tags, ARRAY['glass', 'cold'])
		ARRAY_JOIN(tags, '+') <> array_to_string(tags, '+')
		labels['origin']
		MAP_KEYS(labels)
		MAP_UNION(labels, MAP['channel', channel]) <> map_concat(labels, MAP{'channel': channel})`},
	{"choices", 5, "address.zip IN (" + repeated(500, ", ", "'%03[1]d00'") + ")\n" +
		"CASE customer " + repeated(100, " ", "WHEN %[1]d THEN 'group %[1]d'") + " END"},
	{"hashes", 3, `
		UUID()
		HEX(customer)
		MD5(email)
		SHA1(reference)
		SHA256(email)
		URL_ENCODE(email)
		TO_BASE64(note) <> to_base64(encode(note))`},
	{"urls", 3, `
		URL_DECODE(url)
		PARSE_URL(url, 'HOST') <> split_part(url, '/', 3)
		PARSE_URL(url, 'PATH') <> regexp_extract(url, '//[^/]*([^?]*)', 1)
		PARSE_URL(url, 'QUERY', 'referrer') <> regexp_extract(url, '[?&]referrer=([^&]*)', 1)`},
	{"casts", 3, `
		CAST(id AS STRING)
		CAST(weight AS STRING)
		CAST(total AS STRING)
		CAST(placed AS STRING)
		CAST(tags AS STRING)
		CAST(total AS DOUBLE)
		CAST(weight AS DECIMAL(10,2))
		CAST(placed AS DATE)
		CAST(address.zip AS INT)
		TRY_CAST(channel AS INT)
		TRY_CAST(sent AS TIMESTAMP(3))`},
}

// repeated formats each number below count, and joins the texts.
func repeated(count int, separator, format string) string {
	i := -1
	return list(count, separator, func() string {
		i++
		return fmt.Sprintf(format, i)
	})
}

// selectLists returns the columns of the query for each system. A backslash continues a line.
func (f family) selectLists() (weir, duckDB string) {
	weir, duckDB = "id", "id"
	for i, line := range strings.Split(strings.TrimSpace(strings.ReplaceAll(f.expressions, "\\\n", "")), "\n") {
		forms := strings.Split(line, " <> ")
		weir += fmt.Sprintf(", %s AS c%d", forms[0], i)
		duckDB += fmt.Sprintf(", %s AS c%d", forms[len(forms)-1], i)
	}
	return weir, duckDB
}

// functionSections compares each family with DuckDB, which reads the same orders from a file.
func functionSections(records int) []section {
	s := section{unit: "record", size: records, tools: map[string]measure{}}
	for _, f := range families {
		weir, duckDB := f.selectLists()
		s.rows = append(s.rows, row{"fn_" + f.name, "DuckDB " + f.name, f.bound, selecting("SELECT " + weir + " FROM src")})
		s.tools["DuckDB "+f.name] = duckDBWriting("json", duckDB)
	}
	return []section{s}
}
