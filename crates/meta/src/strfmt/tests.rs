use super::*;
use crate::duration::GoDuration;

/// A format, values that it accepts, and values that it refuses.
const CASES: &[(&str, &[&str], &[&str])] = &[
    ("bsonobjectid", &["507f1f77bcf86cd799439011"], &["507f"]),
    ("byte", &["YQ==", "YR==", "YWJj"], &["", "YQ", "Y===", "YWJj\n"]),
    ("cidr", &["10.0.0.1/8", "010.0.0.0/008", "00fd00::/128"], &["10.0.0.0/33", "10.0.0.0/+8", "10.0.0.0"]),
    ("creditcard", &["4111-1111-1111-1111", "378282246310005"], &["4111111111111112", "0000000000000000"]),
    ("date", &["2024-02-29", "0000-01-01"], &["2023-02-29", "20240229", "2024-1-01"]),
    ("date-time", &["2026-01-02T03:04:05Z", "2026-01-02t03:04:05,5+99:00"], &["2026-01-02 03:04:05Z", "2026-01-02T03:04Z", "2026-01-02T03:04:60Z"]),
    ("duration", &["1h5m", "7d", "0", "3 weeks", "P1D"], &["", "7", "1y", "2hrs", "99999999999999999999d"]),
    ("email", &["a@b", "A B <a@b.c>", "\"a b\"@[1.2.3.4] (c)", "T: ö@b;"], &["a", "a..b@c", "a@b, c@d", "T:;", "=?koi8-r?q?a?= <a@b>"]),
    ("hexcolor", &["#fff", "A0B1C2"], &["#ffff"]),
    ("hostname", &["localhost", "a-b", "my-host.example.com", "bücher.de"], &["a_b", "my-host", "1.2.3.4", "a.b", "example.com.", ""]),
    ("ipv4", &["1.2.3.4", "01.2.3.004", "::ffff:1.2.3.4"], &["1.2.3", "1.2.3.256", "::1"]),
    ("ipv6", &["fd00::1", "::1.2.3.4"], &["1.2.3.4", "fe80::1%eth0", "00000::"]),
    ("isbn", &["0321751043", "978-0321751041"], &["0321751044"]),
    ("isbn10", &["0-8044-2957-X"], &["978-0321751041"]),
    ("isbn13", &["978 0321751041"], &["9780321751042"]),
    ("k8s-long-name", &["a.b-c"], &["A.b"]),
    ("k8s-short-name", &["1-a"], &["a.b"]),
    ("mac", &["01:23:45:67:89:ab", "0123.4567.89ab", "0123456789ab"], &["01:23", "01:23-45:67:89:ab"]),
    ("password", &[""], &[]),
    ("rgbcolor", &["rgb(0, 10 ,255)"], &["rgb(0,0,256)", "rgb(01,0,0)", "rgb(0,0)"]),
    ("ssn", &["123-45 6789"], &["123456789"]),
    ("uri", &["https://u:p@x.io:1/a b?%", "/a", "*", "a:", "db://a:1,b:2", "a://[::1%25e]:1"], &["", "a/b", "/%z", "a://b c", "a://b:x", "a://[b]"]),
    ("uuid", &["123e4567e89b-12D3a456-426614174000"], &["123e4567", "123e4567--e89b-12d3-a456-426614174000"]),
    ("uuid3", &["123e4567-e89b-32d3-0456-426614174000"], &["123e4567-e89b-42d3-a456-426614174000"]),
    ("uuid4", &["123e4567-e89b-42d3-a456-426614174000"], &["123e4567-e89b-42d3-0456-426614174000"]),
    ("uuid5", &["123e4567-e89b-52d3-B456-426614174000"], &["123e4567-e89b-52d3-c456-426614174000"]),
];

#[test]
fn formats_accept_what_kubernetes_accepts() {
    for (format, valid, invalid) in CASES {
        assert!(is_known(format), "{format}");
        valid.iter().for_each(|text| assert!(is_valid(format, text), "{format} refuses {text:?}"));
        invalid.iter().for_each(|text| assert!(!is_valid(format, text), "{format} accepts {text:?}"));
    }
}

#[test]
fn unknown_format_accepts_everything() {
    assert!(!is_known("bogus"));
    assert!(is_valid("bogus", "anything"));
}

#[test]
fn durations_add_up_their_known_units() {
    for (text, seconds) in [("-1.5h", -5_400), ("1w 2 Days", 777_600), ("1y3min", 180), ("1.5d", 432_000)] {
        assert_eq!(parse_duration(text), Some(GoDuration::from_secs(seconds)), "{text}");
    }
}
