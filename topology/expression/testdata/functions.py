"""Prints expressions with the results that Python's standard library gives.

python3 functions.py > functions.tsv
"""

import hashlib
import hmac
import ipaddress
import json
import re
import uuid
from datetime import datetime, timedelta, timezone
from urllib import parse
from zoneinfo import ZoneInfo

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def text(x):
    return json.dumps(x, ensure_ascii=False, separators=(",", ":"))


def case(function, arguments, result):
    print(f"{function}({', '.join(map(text, arguments))})\t{text(result)}")


def millis(t):
    return (t - EPOCH) // timedelta(milliseconds=1)


def times():
    for utc, name in [
        ("2026-10-25T01:30:00.250", "Europe/Berlin"),  # the second 02:30
        ("2026-03-08T07:00:00", "America/New_York"),  # the clocks change
        ("2021-01-03T23:59:59.999", "UTC"),  # week 53
        ("2024-02-29T18:20:00", "Asia/Kathmandu"),
        ("1969-12-31T23:59:59.999", "America/St_Johns"),
        ("2018-11-04T12:00:00", "America/Sao_Paulo"),  # a day without midnight
    ]:
        t = datetime.fromisoformat(utc + "+00:00").astimezone(ZoneInfo(name))
        pattern = "%Y %y %m %-m %d %e %j %H %I %M %S %p %f %a %A %b %B %F %T %z %G %V %u %%"
        case("formatTime", [millis(t), pattern, name], t.strftime(pattern))
        case("toEpoch", [t.isoformat(), "s"], millis(t) // 1000)
        case("fromEpoch", [millis(t) * 1000 + 999, "us"], millis(t))
        case("toMillis", [t.replace(tzinfo=None).isoformat(), name], millis(t.replace(fold=0)))
        day = t.replace(hour=0, minute=0, second=0, microsecond=0, fold=0)
        for unit, start in {
            "hour": t.replace(minute=0, second=0, microsecond=0),
            "day": day,
            "week": day - timedelta(days=day.weekday()),
            "quarter": day.replace(month=(t.month - 1) // 3 * 3 + 1, day=1),
            "year": day.replace(month=1, day=1),
        }.items():
            case("truncateTime", [millis(t), unit, name], millis(start))
    for given, pattern in [
        ("10/Oct/2000:13:55:36 -0700", "%d/%b/%Y:%H:%M:%S %z"),
        ("2026-01-31 08:00:00.25+05:30", "%Y-%m-%d %H:%M:%S.%f%z"),
        ("20260105080910", "%Y%m%d%H%M%S"),
        ("1/5/69 12:07 AM", "%m/%d/%y %I:%M %p"),
        ("2024.060", "%Y.%j"),
        ("Friday, 2 January 2026", "%A, %d %B %Y"),
    ]:
        t = datetime.strptime(given, pattern)
        case("parseTime", [given, pattern, "Europe/Berlin"], millis(t if t.tzinfo else t.replace(tzinfo=ZoneInfo("Europe/Berlin"))))


def hashes():
    for x in ["", "zoë@example.com"]:
        case("sha256", [x], hashlib.sha256(x.encode()).hexdigest())
        case("uuid5", ["url", x], str(uuid.uuid5(uuid.NAMESPACE_URL, x)))
        case("uuid5", [str(uuid.NAMESPACE_OID), x], str(uuid.uuid5(uuid.NAMESPACE_OID, x)))
        case("toHex", [x], x.encode().hex())
        print(f'hmacSHA256({text(x)}, secretEnv("KEY"))\t{text(hmac.new(b"Jefe", x.encode(), "sha256").hexdigest())}')


def texts():
    for pattern, values in [
        ("%5d|%-5d|%05d|%+d|%x|%04X", (-42, 42, -42, 0, -255, 255)),
        ("%f|%8.2f|%+09.1f|%.0f|100%%", (0.5, -3.14159, 2.26, 7)),
        ("%4s|%-4s|%.2s", ("é", "é", "éèê")),
    ]:
        case("sprintf", [pattern, *values], pattern % values)
    for x in [",a,,é,", "abc"]:
        case("regexSplit", [x, ","], re.split(",", x))
        case("regexExtractAll", [x, "[^,]+"], re.findall("[^,]+", x))
        case("regexReplace", [x, "(?P<c>[a-z])", "<$c>"], re.sub("([a-z])", r"<\1>", x))


def networks():
    for url in ["https://u:p@Shop.Example.com:8/caf%C3%A9/+?q=a+b%26c&q=2#f", "http://[2001:db8::1]?x&q="]:
        parts = parse.urlsplit(url)
        case("urlHost", [url], parts.hostname)
        case("urlPath", [url], parse.unquote(parts.path))
        case("urlQuery", [url, "q"], parse.parse_qs(parts.query, keep_blank_values=True)["q"][0])
        case("urlEncode", [url + " ~é"], parse.quote(url + " ~é", safe=""))
    for ip, bits in [("172.31.255.255", 13), ("172.32.0.0", 13), ("2001:db8:abcd:12::1", 44)]:
        case("inCIDR", [ip, "172.16.0.0/12"], ipaddress.ip_address(ip) in ipaddress.ip_network("172.16.0.0/12"))
        case("maskIP", [ip, 13, 44], str(ipaddress.ip_network(f"{ip}/{bits}", strict=False).network_address))


times()
hashes()
texts()
networks()
