//! PEM text (RFC 7468): 64 characters a line.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

const LINE: usize = 64;

pub(crate) fn encode(label: &str, der: &[u8]) -> String {
    let body = STANDARD.encode(der);
    let mut text = format!("-----BEGIN {label}-----\n");
    let mut rest = body.as_str();
    while !rest.is_empty() {
        let (line, after) = rest.split_at(rest.len().min(LINE));
        text.push_str(line);
        text.push('\n');
        rest = after;
    }
    text.push_str(&format!("-----END {label}-----\n"));
    text
}

/// Certificates in the order given, each in its own block.
pub fn certificates_to_pem<'a>(ders: impl IntoIterator<Item = &'a [u8]>) -> String {
    ders.into_iter().map(|der| encode("CERTIFICATE", der)).collect()
}

/// Every certificate of a PEM text as DER; other blocks are skipped, a malformed text yields what came before the fault.
pub fn certificates_from_pem(text: &str) -> Vec<Vec<u8>> {
    CertificateDer::pem_slice_iter(text.as_bytes()).map_while(Result::ok).map(|c| c.as_ref().to_vec()).collect()
}

/// One block of a PEM text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PemBlock<'a> {
    /// For example `CERTIFICATE`.
    pub label: &'a str,
    /// Whether `Name: value` lines precede the content.
    pub has_headers: bool,
    pub der: Vec<u8>,
}

/// The blocks of any label. Like Go's decoder, it skips the text between blocks, and malformed blocks.
pub fn pem_blocks(text: &str) -> Vec<PemBlock<'_>> {
    let mut blocks = Vec::new();
    let (mut open, mut has_headers, mut body) = (None, false, String::new());
    for line in text.lines().map(str::trim_end) {
        let label_after = |start: &str| line.strip_prefix(start)?.strip_suffix("-----");
        if let Some(label) = label_after("-----BEGIN ") {
            open = Some(label);
            has_headers = false;
            body.clear();
        } else if let Some(label) = label_after("-----END ") {
            if open.take() == Some(label)
                && let Ok(der) = STANDARD.decode(&body)
            {
                blocks.push(PemBlock { label, has_headers, der });
            }
        } else if body.is_empty() && line.contains(':') {
            has_headers = true;
        } else if open.is_some() {
            body.extend(line.split([' ', '\t']));
        }
    }
    blocks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_found_among_other_text_and_malformed_ones_are_skipped() {
        let text = "note: a\n-----BEGIN A-----\r\nYW\r\n Jj\r\n-----END A-----\r\n\
                    -----BEGIN B-----\n!\n-----END B-----\n\
                    -----BEGIN C-----\nYQ==\n-----END other-----\n\
                    -----BEGIN D-----\nName: value\n\nYQ==\n-----END D-----\n\
                    -----BEGIN E-----\nYQ==";
        let block = |label, has_headers, der: &[u8]| PemBlock { label, has_headers, der: der.to_vec() };
        assert_eq!(pem_blocks(text), [block("A", false, b"abc"), block("D", true, b"a")]);
    }
}
