//! The Unicode classes that `\p` can name. The tables are those of `regex-syntax`, whose Unicode version is newer than Go's 15.0.

use regex_syntax::hir::{Class, HirKind};

use super::set::CharSet;

/// The scripts that Go 1.26 finds. It does not find those whose name has several words.
const SCRIPTS: &str = "adlam ahom arabic armenian avestan balinese bamum batak bengali bhaiksuki bopomofo brahmi braille buginese buhid carian \
    chakma cham cherokee chorasmian common coptic cuneiform cypriot cyrillic deseret devanagari dogra duployan elbasan \
    elymaic ethiopic georgian glagolitic gothic grantha greek gujarati gurmukhi han hangul hanunoo hatran hebrew hiragana \
    inherited javanese kaithi kannada katakana kawi kharoshthi khmer khojki khudawadi lao latin lepcha limbu lisu lycian \
    lydian mahajani makasar malayalam mandaic manichaean marchen medefaidrin miao modi mongolian mro multani myanmar \
    nabataean nandinagari newa nko nushu ogham oriya osage osmanya palmyrene phoenician rejang runic samaritan saurashtra \
    sharada shavian siddham sinhala sogdian soyombo sundanese syriac tagalog tagbanwa takri tamil tangsa tangut telugu \
    thaana thai tibetan tifinagh tirhuta toto ugaritic vai vithkuqi wancho yezidi yi";

/// A general category, a script, `Any`, `Assigned` or `ASCII`. Case, spaces, hyphens and underscores in the name do not matter.
pub fn class(name: &str) -> Option<CharSet> {
    let name = name.replace([' ', '-', '_'], "").to_ascii_lowercase();
    // `regex-syntax` would ignore the prefix "is".
    if name.starts_with("is") || !name.bytes().all(|b| b.is_ascii_lowercase()) {
        return None;
    }
    if matches!(name.as_str(), "cs" | "surrogate") {
        return Some(CharSet::default());
    }
    let property = if SCRIPTS.split(' ').any(|script| script == name) { "Script" } else { "General_Category" };
    match regex_syntax::parse(&format!(r"\p{{{property}={name}}}")).ok()?.kind() {
        HirKind::Class(Class::Unicode(class)) => Some(CharSet::from_class(class)),
        HirKind::Literal(only) => Some(CharSet::new(String::from_utf8_lossy(&only.0).chars().map(|c| (c.into(), c.into())).collect())),
        _ => None,
    }
}
