//! Encodes certificates and certificate requests with the types of `x509-cert`.
//!
//! Its builders are not used: they sign through RustCrypto's traits and re-encode names, while a request's subject must be copied byte for byte.

use std::net::IpAddr;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use x509_cert::attr::{Attribute, AttributeTypeAndValue};
use x509_cert::der::asn1::{BitString, ContextSpecific, Ia5String, OctetString, Uint};
use x509_cert::der::oid::AssociatedOid;
use x509_cert::der::oid::db::{rfc4519, rfc5280, rfc5912};
use x509_cert::der::{Any, DateTime, Decode, Encode, Result, Tag, TagMode, TagNumber};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, KeyUsages, SubjectAltName, SubjectKeyIdentifier};
use x509_cert::name::RdnSequence;
use x509_cert::request::{self, CertReqInfo, ExtensionReq};
use x509_cert::time::Time;
use x509_cert::{AlgorithmIdentifier, Version};

use crate::certificate::key_identifier;
use crate::{AltName, EcKey, KeyError, KeyUses, Subject, Usage, Validity};

/// A key that signs certificates or requests.
pub(crate) trait Signer {
    fn algorithm(&self) -> AlgorithmIdentifier;

    fn signature(&self, message: &[u8]) -> std::result::Result<Vec<u8>, KeyError>;
}

impl Signer for EcKey {
    fn algorithm(&self) -> AlgorithmIdentifier {
        AlgorithmIdentifier { oid: rfc5912::ECDSA_WITH_SHA_256, parameters: None }
    }

    fn signature(&self, message: &[u8]) -> std::result::Result<Vec<u8>, KeyError> {
        self.sign(message)
    }
}

/// The signed part of a certificate (RFC 5280, 4.1.2). Names and the public key are DER.
pub(crate) struct TbsCertificate<'a> {
    pub serial: &'a [u8],
    pub issuer: &'a [u8],
    pub subject: &'a [u8],
    pub public_key: &'a [u8],
    pub validity: Validity,
    pub extensions: Vec<Extension>,
}

impl TbsCertificate<'_> {
    pub fn encode(self, signer: &impl Signer) -> Result<Vec<u8>> {
        let fields = vec![
            Any::encode_from(&explicit(0, Version::V3))?,
            Any::encode_from(&Uint::new(self.serial)?)?,
            Any::encode_from(&signer.algorithm())?,
            Any::from_der(self.issuer)?,
            Any::encode_from(&vec![time(self.validity.not_before), time(self.validity.not_after)])?,
            Any::from_der(self.subject)?,
            Any::from_der(self.public_key)?,
            Any::encode_from(&explicit(3, self.extensions))?,
        ];
        fields.to_der()
    }
}

/// The signed part of a certificate request (RFC 2986, 4.1).
pub(crate) fn request_info(subject: &Subject, alt_names: &[AltName], public_key: &[u8]) -> Result<Vec<u8>> {
    let requested = alt_name_extension(alt_names)?.map(|extension| Attribute::try_from(ExtensionReq(vec![extension]))).transpose()?;
    let info = CertReqInfo {
        version: request::Version::V1,
        subject: Decode::from_der(&name(subject)?)?,
        public_key: Decode::from_der(public_key)?,
        attributes: Vec::from_iter(requested).try_into()?,
    };
    info.to_der()
}

/// Wraps the signed part of a certificate or request with its signature.
pub(crate) fn signed(content: &[u8], key: &impl Signer) -> std::result::Result<Vec<u8>, KeyError> {
    let signature = key.signature(content)?;
    let encode =
        || vec![Any::from_der(content)?, Any::encode_from(&key.algorithm())?, Any::encode_from(&BitString::from_bytes(&signature)?)?].to_der();
    encode().map_err(cannot_sign)
}

/// Encoding fails only for content that X.509 cannot hold, such as a DNS name that is not ASCII.
pub(crate) fn cannot_sign(_: x509_cert::der::Error) -> KeyError {
    KeyError::Sign
}

/// Encodes a subject: organisations first, as kubeadm writes them. Each is its own RDN, because DER would sort the members of one.
pub(crate) fn name(subject: &Subject) -> Result<Vec<u8>> {
    let organizations = subject.organizations.iter().map(|organization| (rfc4519::O, organization));
    let mut name = RdnSequence::default();
    for (oid, value) in organizations.chain([(rfc4519::CN, &subject.common_name)]) {
        name.push(vec![AttributeTypeAndValue { oid, value: Any::new(Tag::Utf8String, value.as_bytes())? }].try_into()?);
    }
    name.to_der()
}

pub(crate) fn authority_extensions(public_key: &[u8]) -> Result<Vec<Extension>> {
    Ok(vec![
        critical(&KeyUsage(KeyUsages::DigitalSignature | KeyUsages::KeyEncipherment | KeyUsages::KeyCertSign | KeyUsages::CRLSign))?,
        critical(&BasicConstraints { ca: true, path_len_constraint: None })?,
        extension(&SubjectKeyIdentifier(OctetString::new(key_identifier(public_key))?))?,
    ])
}

pub(crate) fn leaf_extensions(usage: Usage, uses: KeyUses, alt_names: &[AltName], issuer_key_id: &[u8]) -> Result<Vec<Extension>> {
    let purposes = match usage {
        Usage::Server => vec![rfc5280::ID_KP_SERVER_AUTH],
        Usage::Client => vec![rfc5280::ID_KP_CLIENT_AUTH],
        Usage::Both => vec![rfc5280::ID_KP_SERVER_AUTH, rfc5280::ID_KP_CLIENT_AUTH],
    };
    let mut extensions = match (uses.digital_signature, uses.key_encipherment) {
        (true, true) => vec![critical(&KeyUsage(KeyUsages::DigitalSignature | KeyUsages::KeyEncipherment))?],
        (true, false) => vec![critical(&KeyUsage(KeyUsages::DigitalSignature.into()))?],
        (false, true) => vec![critical(&KeyUsage(KeyUsages::KeyEncipherment.into()))?],
        (false, false) => Vec::new(),
    };
    extensions.extend([
        extension(&ExtendedKeyUsage(purposes))?,
        critical(&BasicConstraints { ca: false, path_len_constraint: None })?,
        issuer_extension(issuer_key_id)?,
    ]);
    extensions.extend(alt_name_extension(alt_names)?);
    Ok(extensions)
}

pub(crate) fn issuer_extension(issuer_key_id: &[u8]) -> Result<Extension> {
    extension(&AuthorityKeyIdentifier { key_identifier: Some(OctetString::new(issuer_key_id)?), ..Default::default() })
}

fn alt_name_extension(names: &[AltName]) -> Result<Option<Extension>> {
    if names.is_empty() {
        return Ok(None);
    }
    let general_name = |name: &AltName| match name {
        AltName::Dns(dns) => Ia5String::new(dns).map(GeneralName::DnsName),
        AltName::Ip(IpAddr::V4(ip)) => OctetString::new(ip.octets()).map(GeneralName::IpAddress),
        AltName::Ip(IpAddr::V6(ip)) => OctetString::new(ip.octets()).map(GeneralName::IpAddress),
    };
    extension(&SubjectAltName(names.iter().map(general_name).collect::<Result<_>>()?)).map(Some)
}

fn extension<T: AssociatedOid + Encode>(value: &T) -> Result<Extension> {
    Ok(Extension { extn_id: T::OID, critical: false, extn_value: OctetString::new(value.to_der()?)? })
}

fn critical<T: AssociatedOid + Encode>(value: &T) -> Result<Extension> {
    Ok(Extension { critical: true, ..extension(value)? })
}

fn explicit<T>(number: u32, value: T) -> ContextSpecific<T> {
    ContextSpecific { tag_number: TagNumber(number), tag_mode: TagMode::Explicit, value }
}

/// Clamps to the years 1970 to 9999.
fn time(at: Timestamp) -> Time {
    let since_epoch = Duration::from_secs(u64::try_from(at.as_secs()).unwrap_or(0));
    DateTime::from_unix_duration(since_epoch).unwrap_or(DateTime::INFINITY).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_changes_form_in_2050() -> Result<()> {
        assert_eq!(time(Timestamp::from_secs(2_524_607_999)).to_der()?, b"\x17\x0d491231235959Z");
        assert_eq!(time(Timestamp::from_secs(2_524_608_000)).to_der()?, b"\x18\x0f20500101000000Z");
        Ok(())
    }

    #[test]
    fn dns_name_outside_ascii_is_refused() {
        assert!(alt_name_extension(&[AltName::Dns("bücher.example".into())]).is_err());
    }
}
