use super::*;

#[test]
fn patterns_match_as_in_go() {
    for (pattern, matching, other) in [
        (r"^[\w+=,.@-]{1,512}$", "a@b", "a b"),
        (r"^[\w-.]+$", "a-b.c", "a/b"),
        (r"^{{.*}}$", "{{ a }}", "{a}"),
        (r"^[a&&b~~]+$", "a&~", "c"),
        (r"^[[a]]$", "[]", "a"),
        (r"^[]a]$", "]", "b"),
        (r"^[+--]$", ",", "."),
        (r"^\w+$", "size", "größe"),
        (r"^\d$", "3", "٣"),
        (r"^\s$", "\x0c", "\x0b"),
        (r"a\b", "aé", "ab"),
        (r"a\B", "ab", "aé"),
        (r"^\<a\>$", "<a>", "a"),
        (r"^a{,2}b{01}$", "a{,2}b{01}", "ab"),
        (r"^\Qa.\E+$", "a..", "ab"),
        (r"^\101\x42\x{43}\0$", "ABC\0", "ABC"),
        (r"^(?P<n>a)(?<n>b)$", "ab", "a"),
        (r"^(a(?i)b|c)d$", "Cd", "CD"),
        (r"^a+(?i)?$", "", "A"),
        (r"(?i)^[^k]$", "a", "\u{212a}"),
        (r"(?m)^a$", "b\na\n", "a\r\n"),
        (r"^.(?s).$", "é\n", "\né"),
        (r"^[[:^alpha:][:upper:]]$", "é", "a"),
        (r"^\p{greek}\p{^L}\PN\p{Zl}\p{Any}$", "α€é\u{2028}x", "é€é\u{2028}x"),
        (r"^(\x{d800}|[^\x{d800}-\x{10ffff}])$", "\u{d7ff}", "\u{e000}"),
    ] {
        let translated = Regex::new(&translate(pattern).unwrap()).unwrap();
        assert_eq!([matching, other].map(|text| translated.is_match(text)), [true, false], "{pattern}");
        let compiled = Pattern::new(pattern).unwrap();
        assert_eq!([matching, other].map(|text| compiled.is_match(text)), [true, false], "{pattern}");
    }
}

#[test]
fn translation_keeps_greediness() {
    for (pattern, expected) in [("a+", "aaa"), ("a+?", "a"), ("(?U)a+", "a"), ("(?U)a+?", "aaa"), ("a|aa", "a")] {
        assert_eq!(Regex::new(&translate(pattern).unwrap()).unwrap().find("aaa").unwrap().as_str(), expected, "{pattern}");
    }
}

#[test]
fn invalid_patterns_get_gos_message() {
    for (pattern, expected) in [
        ("a(b", "missing closing ): `a(b`"),
        ("a)b", "unexpected ): `a)b`"),
        ("a[b-", "missing closing ]: `[b-`"),
        ("[z-a]", "invalid character class range: `z-a`"),
        ("[[:nope:]]", "invalid character class range: `[:nope:]`"),
        (r"\p{Emoji}", r"invalid character class range: `\p{Emoji}`"),
        (r"[a-\d]", r"invalid escape sequence: `\d`"),
        (r"(a)\1", r"invalid escape sequence: `\1`"),
        (r"\u0041", r"invalid escape sequence: `\u`"),
        (r"\x{110000}", r"invalid escape sequence: `\x{110000`"),
        ("a\\", "trailing backslash at end of expression: ``"),
        ("a++", "invalid nested repetition operator: `++`"),
        ("a|*?", "missing argument to repetition operator: `*?`"),
        ("a{1001}", "invalid repeat count: `{1001}`"),
        ("a{2,1}", "invalid repeat count: `{2,1}`"),
        ("(a{100}){11}", "invalid repeat count: `{11}`"),
        ("(?!a)", "invalid or unsupported Perl syntax: `(?!`"),
        ("(?x)a", "invalid or unsupported Perl syntax: `(?x`"),
        ("(?i-)", "invalid or unsupported Perl syntax: `(?i-)`"),
        ("(?<=a)b", "invalid named capture: `(?<=a)b`"),
    ] {
        assert_eq!(translate(pattern).unwrap_err().to_string(), format!("error parsing regexp: {expected}"));
    }
}

#[test]
fn repeated_unicode_classes_fit_the_size_limit() {
    let pattern = Pattern::new(r"^[\p{L}\p{Z}\p{N}_.:/=+\-@]{1,1000}$").unwrap();
    assert!(pattern.is_match(&"größe 字".repeat(100)));
    assert!(!pattern.is_match("größe€"));
    assert!(!pattern.is_match(&"ö".repeat(1001)));
}

#[test]
fn oversized_patterns_are_refused() {
    let problem = |pattern: String| Pattern::new(&pattern).unwrap_err().problem;
    assert_eq!(problem(r"\pL".repeat(1000)), Error::TOO_LARGE);
    assert_eq!(problem(".{1000}".repeat(1000)), Error::TOO_LARGE);
    assert_eq!(problem("(".repeat(100_000)), Error::TOO_DEEP);
    assert_eq!(problem("(".repeat(300) + &")".repeat(300)), Error::TOO_DEEP);
}
