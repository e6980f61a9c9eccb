//! Tests where kube-apiserver itself departs from the specification.

/// The reason, the section and the tests.
const DIFFERENCES: [(&str, &str, &[&str]); 6] = [
    (
        "Kubernetes allows repeated keys in a map literal",
        "fields/qualified_identifier_resolution/",
        &["map_value_repeat_key", "map_value_repeat_key_heterogeneous"],
    ),
    ("Kubernetes refuses IPv4-mapped IPv6 addresses", "network_ext/ipv4/", &["ipv4_equals_ipv6", "ipv4_not_equals_ipv6"]),
    (
        "in Kubernetes, an optional field of a scalar or null is absent",
        "optionals/optionals/",
        &["map_null_entry_no_such_key", "map_present_key_invalid_field"],
    ),
    (
        "Kubernetes pins format to version 2 of the string extension",
        "string_ext/format/",
        &[
            "NaN support for decimal",
            "NaN support for scientific notation",
            "default precision for fixed-point clause with int",
            "default precision for fixed-point clause with uint",
            "default precision for scientific notation",
            "default precision for scientific notation with int",
            "default precision for scientific notation with uint",
            "dyntype NaN/infinity support",
            "dyntype support for lists",
            "dyntype support for maps",
            "dyntype support for scientific notation",
            "list support for string",
            "map support (all key types)",
            "map support for string",
            "negative infinity support for decimal",
            "negative infinity support for fixed-point",
            "negative infinity support for scientific notation",
            "positive infinity support for decimal",
            "positive infinity support for fixed-point",
            "positive infinity support for scientific notation",
            "scientific notation formatting clause",
            "scientific notation formatting clause in a string variable",
        ],
    ),
    ("in Kubernetes, a search from beyond the end returns -1", "string_ext/value_errors/", &["indexof_out_of_range", "lastindexof_out_of_range"]),
    ("in Kubernetes, getMilliseconds converts the whole duration", "timestamps/duration_converters/", &["get_milliseconds"]),
];

pub fn reason(name: &str) -> Option<&'static str> {
    let found = DIFFERENCES.iter().find(|(_, section, tests)| name.strip_prefix(section).is_some_and(|test| tests.contains(&test)));
    found.map(|(reason, ..)| *reason)
}
