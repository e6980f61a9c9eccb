//! Ranges in the spellings that Kubernetes accepted before 1.36. An imported policy may have them, and an ignored `except` would open its pods.

use wheelhouse_meta::validation::parse_cidr;
use wheelhouse_net::Cidr;

pub fn cidr(text: &str) -> Option<Cidr> {
    let (network, length) = parse_cidr(text)?;
    format!("{network}/{length}").parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leading_zeros_are_decimal_and_host_bits_are_ignored() {
        assert_eq!(cidr("010.001.2.3/016").map(|range| range.to_string()).as_deref(), Some("10.1.0.0/16"));
    }
}
