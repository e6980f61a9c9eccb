//! PEM text (RFC 7468): 64 characters a line.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pem::{EncodeConfig, LineEnding, Pem};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use wheelhouse_base::text;
use x509_parser::asn1_rs::{Any, FromDer};

const CERTIFICATE_START: &str = "-----BEGIN CERTIFICATE-----";

/// Why a file is not a CA bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SavedCertificatesError {
    #[error("the file is empty")]
    Empty,
    #[error("the certificate is in DER, not in PEM; convert it with `openssl x509 -inform der -in FILE`")]
    Der,
    #[error("the file contains no PEM certificate; expected a line `{CERTIFICATE_START}`")]
    Missing,
    #[error("certificate {0} of the file is damaged or incomplete")]
    Damaged(usize),
    #[error("the file mixes encodings, or is UTF-16 without a byte order mark; save it as UTF-8")]
    Encoding,
}

pub(crate) fn encode(label: &str, der: &[u8]) -> String {
    pem::encode_config(&Pem::new(label, der), EncodeConfig::new().set_line_ending(LineEnding::LF))
}

/// The certificates of a file that a person has saved, as plain PEM. None is skipped silently, unless `#` comments it out.
pub fn saved_certificates(saved: &[u8]) -> Result<String, SavedCertificatesError> {
    let text = text::decode_lossy(saved).replace('\t', " ");
    // PowerShell's `>>` appends UTF-16 to a file of any encoding. Decoding then hides the markers of one part.
    if String::from_utf8_lossy(saved).replace('\0', "").matches(CERTIFICATE_START).count() > text.matches(CERTIFICATE_START).count() {
        return Err(SavedCertificatesError::Encoding);
    }
    // A marker need not start its line, because `cat` may have joined files of any origin.
    let is_comment = |start: usize| text[..start].rsplit(['\n', '\r']).next().is_some_and(|line| line.trim_start().starts_with('#'));
    let is_quoted = |start: usize| text[start + CERTIFICATE_START.len()..].starts_with(|next: char| !next.is_whitespace());
    let starts: Vec<usize> = text.match_indices(CERTIFICATE_START).map(|(start, _)| start).filter(|start| !is_quoted(*start)).collect();
    let ends = starts.iter().skip(1).copied().chain([text.len()]);
    let mut plain = String::new();
    for (index, (&start, end)) in starts.iter().zip(ends).enumerate().filter(|(_, (start, _))| !is_comment(**start)) {
        // A lost line leaves valid base64, but less of it than DER's length says.
        let der = CertificateDer::from_pem_slice(&text.as_bytes()[start..end]).ok().filter(|der| Any::from_der(der).is_ok());
        let der = der.ok_or(SavedCertificatesError::Damaged(index + 1))?;
        plain += &encode("CERTIFICATE", &der);
    }
    if !plain.is_empty() {
        Ok(plain)
    } else if text.trim().is_empty() {
        Err(SavedCertificatesError::Empty)
    } else if x509_parser::parse_x509_certificate(saved).is_ok() {
        Err(SavedCertificatesError::Der)
    } else {
        Err(SavedCertificatesError::Missing)
    }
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
    use crate::{Authority, Validity};

    fn certificate(name: &str) -> String {
        let validity = Validity::lasting(wheelhouse_base::Timestamp::from_secs(1_800_000_000), std::time::Duration::from_secs(60));
        Authority::create(name, validity).unwrap().certificate_pem()
    }

    #[test]
    fn every_certificate_of_a_saved_file_is_read() {
        let [first, second] = ["a", "b"].map(certificate);
        let both = format!("{first}{second}");
        let commented: String = second.lines().map(|line| format!("# {line}\n")).collect();
        for saved in [
            both.replace('\n', " \t\r\n").into_bytes(),
            both.replace('\n', "\r").into_bytes(),
            format!("\u{feff}{first}\u{feff}{second}").into_bytes(),
            format!("{}{}", first.trim_end(), second.trim_end()).into_bytes(),
            format!("{first}{commented}{}{second}", encode("PRIVATE KEY", b"key")).into_bytes(),
            format!("\u{feff}{both}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            [b"issuer: M\xfcller\n", both.as_bytes()].concat(),
        ] {
            assert_eq!(saved_certificates(&saved).as_ref(), Ok(&both), "{}", String::from_utf8_lossy(&saved));
        }
    }

    #[test]
    fn a_file_without_usable_certificates_is_refused_with_the_cause() {
        use SavedCertificatesError::{Damaged, Der, Empty, Encoding, Missing};
        let whole = certificate("a");
        assert_eq!(saved_certificates(&certificates_from_pem(&whole)[0]), Err(Der));
        assert_eq!(saved_certificates(b"\xef\xbb\xbf\r\n"), Err(Empty));
        assert_eq!(saved_certificates(encode("PRIVATE KEY", b"key").as_bytes()), Err(Missing));
        assert_eq!(saved_certificates(serde_json::json!({"ca": whole}).to_string().as_bytes()), Err(Missing));
        assert_eq!(saved_certificates(format!("{whole}{}{whole}", &whole[..100]).as_bytes()), Err(Damaged(2)));
        assert_eq!(saved_certificates(whole.replace(whole.lines().nth(3).unwrap(), "").as_bytes()), Err(Damaged(1)));
        let (narrow, wide): (_, Vec<u8>) = (whole.as_bytes(), format!("\u{feff}{whole}").encode_utf16().flat_map(u16::to_le_bytes).collect());
        for parts in [[narrow, &wide[..]], [&wide[..], narrow], [&wide[2..], &[]]] {
            assert_eq!(saved_certificates(&parts.concat()), Err(Encoding));
        }
    }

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
