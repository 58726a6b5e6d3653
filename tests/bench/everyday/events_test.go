package everyday

import (
	"fmt"
	"math/big"
	"strings"
	"time"
)

var (
	countries  = strings.Fields("US DE GB FR BR IN JP CA ES IT NL PL SE MX AU CH")
	currencies = strings.Fields("USD EUR GBP BRL INR JPY CAD PLN SEK MXN AUD CHF NOK DKK CZK NZD")
	cities     = []string{"New York", "Berlin", "London", "Paris", "São Paulo", "Mumbai", "東京", "Toronto", "Zürich"}
	firstNames = strings.Fields("Anna Ben Carla David Elif Femi Grace Hiro Inés Jonas Kavya Liam")
	lastNames  = strings.Fields("Smith Garcia Müller Chen Okafor Rossi Novak Tanaka O'Brien Silva")
	goods      = strings.Fields("shirt lamp kettle backpack charger notebook blanket speaker bottle helmet")
	adjectives = strings.Fields("classic small wireless organic steel foldable blue waterproof")
	agents     = []string{
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/133.0.0.0 Safari/537.36",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_3 like Mac OS X) AppleWebKit/605.1.15 Version/18.3 Mobile Safari/604.1",
		"Mozilla/5.0 (X11; Linux x86_64; rv:135.0) Gecko/20100101 Firefox/135.0",
		"Mozilla/5.0 (compatible; ExampleBot/2.1)",
	}
)

func (d draw) customers() int { return d.events / 12 }

func (d draw) products() int { return d.events / 60 }

func (d draw) suppliers() int { return d.events / 75 }

func supplierID(n int) string { return fmt.Sprintf("sup_%06d", n) }

func customerID(n int) string { return fmt.Sprintf("cus_%08d", n) }

func sku(n int) string { return fmt.Sprintf("SKU-%c-%06d", 'A'+rune(n%12), n) }

func (d draw) person() string { return d.oneOf(firstNames...) + " " + d.oneOf(lastNames...) }

func (d draw) street() string {
	return fmt.Sprint(1+d.IntN(200), " ", d.oneOf(lastNames...), " Street")
}

func (d draw) zip() string { return fmt.Sprintf("%05d", d.IntN(100_000)) }

func (d draw) title() string { return d.oneOf(adjectives...) + " " + d.oneOf(goods...) }

func (d draw) page() string {
	n := d.skewed(5000)
	return fmt.Sprintf("/shop/%s/%d", goods[n%len(goods)], n)
}

func email(n int) string { return fmt.Sprintf("Buyer.%d@mail%d.example", n, n%7) }

func order(d draw) (string, any) {
	var items []any
	total := 0
	for range 1 + d.skewed(5) {
		item := d.about("product", d.skewed(d.products()))
		name, price, quantity := item.title(), 199+item.skewed(20_000), 1+d.skewed(4)
		items = append(items, object{"sku", sku(item.index), "name", name, "quantity", quantity, "price", money(price)})
		total += quantity * price
	}

	id, buyer := uuid("order", d.index), d.about("customer", d.skewed(d.customers()))
	return id, object{
		"order_id", id, "customer_id", customerID(buyer.index), "email", email(buyer.index),
		"status", d.oneOf("CONFIRMED", "CONFIRMED", "PENDING", "CANCELED"), "channel", d.oneOf("web", "app", "store"),
		"currency", buyer.oneOf(currencies...), "total", money(total),
		"coupon", d.sometimes(20, d.oneOf("SPRING10", "WELCOME", "VIP25")),
		"shipping", object{
			"street", buyer.street(), "city", buyer.oneOf(cities...), "zip", buyer.zip(), "country", buyer.oneOf(countries...),
		},
		"items", items, "order_time", sqlTime(d.eventTime(id)),
	}
}

// payment follows its order by about three seconds. A tenth are further attempts for an older order.
func payment(d draw) (string, any) {
	paid := d.index - 600
	if d.percent(10) {
		paid -= d.IntN(20_000)
	}

	card := fmt.Sprintf("card_%010d", d.recent(20, 2000))
	return card, object{
		"payment_id", uuid("payment", d.index), "order_id", uuid("order", paid), "card_id", card,
		"amount", money(50 + d.skewed(60_000)), "currency", d.oneOf(currencies...),
		"status", d.oneOf("APPROVED", "APPROVED", "DECLINED"),
		"merchant", object{"id", fmt.Sprint("mer_", d.skewed(800)), "country", d.oneOf(countries...)},
		"pay_time", sqlTime(d.eventTime(card)),
	}
}

// shipment is a row of 36 columns. A shipment has five versions on average.
func shipment(d draw) (string, any) {
	s := d.about("shipment", d.recent(5, 1000))
	id := uuid("shipment", s.index)
	row := object{
		"shipment_id", id, "order_id", uuid("order", s.index), "tracking_code", fmt.Sprintf("1Z%016X", s.Uint64()),
		"carrier", s.oneOf("northpost", "swift", "parcelo", "aircargo"), "service", s.oneOf("standard", "express"),
		"status", d.oneOf("IN_TRANSIT", "DELIVERED", "AT_DEPOT", "DELAYED", "RETURNED"),
		"warehouse", fmt.Sprint("WH-", s.skewed(40)),
	}
	for _, party := range []string{"sender_", "recipient_"} {
		row = append(row, party+"name", s.person(), party+"street", s.street(), party+"city", s.oneOf(cities...),
			party+"zip", s.zip(), party+"country", s.oneOf(countries...),
			party+"phone", fmt.Sprintf("+1 (%d) 555-01%02d", 200+s.IntN(700), s.IntN(100)))
	}
	return id, append(row,
		"weight_kg", money(10+s.skewed(3000)), "length_cm", 10+s.IntN(90), "width_cm", 10+s.IntN(50),
		"height_cm", 2+s.IntN(40), "pieces", 1+s.skewed(3), "freight", money(399+s.skewed(5000)),
		"surcharge", d.sometimes(30, money(d.IntN(900))), "insured_value", money(s.skewed(100_000)),
		"fragile", s.percent(10), "needs_signature", s.percent(25), "attempts", d.skewed(3),
		"latitude", float64(d.IntN(7_000_000))/1e5, "longitude", float64(d.IntN(18_000_000))/1e5,
		"note", s.sometimes(15, ` Ring twice, or leave it at the "side door" `),
		"promised_date", start.AddDate(0, 0, s.IntN(5)).Format(time.DateOnly),
		"created_at", sqlTime(start.Add(-time.Duration(60+s.IntN(300_000))*time.Second)),
		"updated_at", sqlTime(d.eventTime(id)))
}

func rate(d draw) (string, any) {
	currency := currencies[d.index%len(currencies)]
	return currency, object{
		"currency", currency, "rate", literal(fmt.Sprintf("0.%06d", 10_000+hashOf(currency)%900_000+d.IntN(5000))),
		"rate_time", sqlTime(d.at),
	}
}

// click repeats a recent event in 3% of the records, as a client does that retries.
func click(d draw) (string, any) {
	n := d.index
	if d.percent(3) {
		n = max(0, n-d.IntN(500))
	}

	c := d.about("click", n)
	user := c.about("user", c.recent(15, 1500))
	id := uuid("user", user.index)
	properties := object{"experiment", user.oneOf("control", "new-cart", "big-images"), "locale", user.oneOf("en", "de")}
	kind := c.oneOf("view", "view", "view", "search", "add_to_cart", "purchase")
	if kind == "search" {
		properties = append(properties, "query", c.title())
	}

	page := c.page()
	address := fmt.Sprintf("https://shop.example%s?utm_source=%s&utm_campaign=c%d",
		page, user.oneOf("search", "mail", "social"), user.skewed(50))
	return id, object{
		"event_id", uuid("click", n), "user_id", id, "event_type", kind,
		"page", object{"pathname", page, "url", address, "referrer", c.sometimes(60, "https://search.example/results")},
		"context", object{
			"ip", user.ip(), "user_agent", user.oneOf(agents...),
			"geo", object{"country", user.oneOf(countries...), "city", user.oneOf(cities...)},
		},
		"properties", properties, "duration_ms", c.skewed(30_000), "event_time", isoTime(d.eventTime(id)),
	}
}

// webhook has a JSON document inside a string.
func webhook(d draw) (string, any) {
	id, buyer := uuid("webhook", d.index), d.skewed(d.customers())
	payload := object{
		"customer", object{"id", customerID(buyer), "email", email(buyer)},
		"plan", object{"name", d.oneOf("starter", "team", "business"), "price", string(money(900 + 100*d.IntN(90)))},
		"seats", 1 + d.skewed(50), "tags", []any{d.oneOf("self-serve", "sales"), d.oneOf(countries...)},
	}
	if d.percent(20) {
		payload = append(payload, "discount", object{"percent", 5 + d.IntN(20)})
	}
	return id, object{
		"id", id, "kind", d.oneOf("subscription.renewed", "subscription.created", "customer.updated"),
		"payload", string(appendJSON(nil, payload)), "received_ms", d.at.UnixMilli(),
	}
}

func logLine(d draw) (string, any) {
	return fmt.Sprint("web-", d.IntN(32)), fmt.Sprintf(`%s - - [%s] "%s %s HTTP/1.1" %s %d "-" "%s"`,
		d.ip(), d.at.Format("02/Jan/2006:15:04:05 -0700"), d.oneOf("GET", "GET", "POST"), d.page(),
		d.oneOf("200", "200", "200", "200", "304", "404", "500"), d.skewed(90_000), d.oneOf(agents...))
}

func reading(d draw) (string, any) {
	device := d.IntN(1000)
	id := fmt.Sprintf("sensor-%05d", device)
	return id, map[string]any{
		"device_id": id, "site": fmt.Sprint("plant-", device%25), "firmware": fmt.Sprint("2.4.", device%6),
		"temperature": float64(1500+device+d.skewed(2500)) / 100, "humidity": d.sometimes(95, float64(d.IntN(1000))/10),
		"battery": int32(100 - d.skewed(100)), "measured_ms": d.eventTime(id).UnixMilli(),
	}
}

func trade(d draw) (string, any) {
	n := d.skewed(300)
	symbol := fmt.Sprintf("%c%cX", 'A'+rune(n%26), 'A'+rune(n/26))
	return symbol, map[string]any{
		"trade_id": uuid("trade", d.index), "symbol": symbol, "account": fmt.Sprintf("acct-%06d", d.skewed(500)),
		"side": d.oneOf("BUY", "SELL", "SELL", "SELL"), "price": big.NewRat(int64(200_000+9000*n+d.IntN(8000)), 10_000),
		"quantity": int32(1 + d.skewed(500)), "trade_time": d.eventTime(symbol),
	}
}

// keyOf returns the Kafka key that Debezium gives a row.
func keyOf(column, id string) string { return string(appendJSON(nil, object{column, id})) }

// invoice changes each row twice on average.
func invoice(d draw) (string, any) {
	row := d.about("invoice", d.recent(3, 1000))
	id := uuid("invoice", row.index)
	return keyOf("invoice_id", id), object{
		"invoice_id", id, "customer_id", customerID(row.skewed(d.customers())), "sku", sku(row.skewed(d.products())),
		"status", d.oneOf("PAID", "OPEN", "OVERDUE", "VOID"), "amount", string(money(500 + row.skewed(90_000))),
		"due_date", start.AddDate(0, 0, row.IntN(60)).Format(time.DateOnly), "updated_at", sqlTime(d.at),
	}
}

// rowOf returns each row of a table in turn, and afterwards random ones.
func (d draw) rowOf(rows int) int {
	if d.index < rows {
		return d.index
	}
	return d.IntN(rows)
}

func customer(d draw) (string, any) {
	n := d.rowOf(d.customers())
	return keyOf("customer_id", customerID(n)), object{
		"customer_id", customerID(n), "name", d.about("customer", n).person(), "email", email(n),
		"country", d.oneOf(countries...), "tier", d.oneOf("basic", "silver", "gold"), "updated_at", sqlTime(d.at),
	}
}

func product(d draw) (string, any) {
	n := d.rowOf(d.products())
	return keyOf("sku", sku(n)), object{
		"sku", sku(n), "title", d.about("product", n).title(), "category", d.oneOf("home", "sports", "office", "toys"),
		"cost", string(money(100 + d.skewed(9000))),
	}
}

func contract(d draw) (string, any) {
	id := customerID(d.rowOf(d.customers()))
	return keyOf("customer_id", id), object{
		"customer_id", id, "manager", d.person(), "discount_percent", d.skewed(20),
		"credit_limit", string(money(10_000 * (1 + d.IntN(30)))), "terms", d.oneOf("net30", "net60", "prepaid"),
	}
}

// listing changes the stock of each product twice on average. A tenth of the rows name another supplier.
func listing(d draw) (string, any) {
	n := d.rowOf(d.products())
	source := d.about("listing", n)
	if d.percent(10) {
		source = d
	}
	return keyOf("sku", sku(n)), object{
		"sku", sku(n), "supplier_id", supplierID(source.skewed(d.suppliers())),
		"warehouse", fmt.Sprint("WH-", source.skewed(40)), "stock", d.IntN(400), "active", d.percent(95),
	}
}

func supplier(d draw) (string, any) {
	s := d.about("supplier", d.rowOf(d.suppliers()))
	return keyOf("supplier_id", supplierID(s.index)), object{
		"supplier_id", supplierID(s.index), "name", s.person() + " Ltd", "country", s.oneOf(countries...),
		"commission_percent", 5 + d.IntN(15), "standing", d.oneOf("good", "good", "watched", "blocked"),
	}
}
