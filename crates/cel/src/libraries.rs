//! Kubernetes' libraries of addresses, URLs, versions and named formats.

use std::net::IpAddr;
use std::sync::Arc;

use wheelhouse_meta::{strfmt, validation};

use crate::error::EvalError;
use crate::semver::Version;
use crate::url::Url;
use crate::value::{Outcome, Value};

/// A network: its address as written, and how many bits of it count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network {
    pub address: IpAddr,
    pub bits: u8,
}

/// Functions whose first argument is a text; `None` if it is none of these.
pub fn make<'a>(name: &str, args: &[Value<'a>]) -> Option<Outcome<'a>> {
    let text = || args.first().ok_or(EvalError::NoOverload)?.str();
    let truth = |found: Result<bool, EvalError>| Some(found.map(Value::Bool));
    match name {
        "isIP" => truth(text().map(|text| address(text).is_ok())),
        "ip" if args.len() == 1 => Some(text().and_then(address).map(Value::Ip)),
        "ip.isCanonical" => truth(text().and_then(|text| Ok(address(text)?.to_string() == text))),
        "isCIDR" => truth(text().map(|text| network(text).is_ok())),
        "cidr" => Some(text().and_then(network).map(Value::Network)),
        "isURL" => truth(text().map(|text| Url::validate(text).is_ok())),
        "url" => Some(text().and_then(url).map(|url| Value::Url(Arc::new(url)))),
        "isSemver" => truth(text().map(|text| version(text, lenient(args)).is_ok())),
        "semver" => Some(text().and_then(|text| version(text, lenient(args))).map(|version| Value::Version(Arc::new(version)))),
        "format.named" => {
            Some(text().map(|text| Value::Optional(FORMATS.iter().find(|known| **known == text).map(|known| Arc::new(Value::Format(known))))))
        }
        "jsonpatch.escapeKey" => Some(text().map(|text| Value::text(text.replace('~', "~0").replace('/', "~1")))),
        _ => {
            let format = name.strip_prefix("format.").and_then(|name| FORMATS.iter().find(|known| **known == name));
            format.filter(|_| args.is_empty()).map(|format| Ok(Value::Format(format)))
        }
    }
}

/// Methods of what [`make`] makes.
pub fn method<'a>(name: &str, args: &[Value<'a>]) -> Outcome<'a> {
    match &args[0] {
        Value::Ip(ip) => of_address(name, *ip),
        Value::Network(network) => of_network(name, *network, &args[1..]),
        Value::Version(version) => version.call(name, &args[1..]),
        Value::Format(format) if name == "validate" => {
            let found = faults(format, args.get(1).ok_or(EvalError::NoOverload)?.str()?);
            let found: Vec<Value<'a>> = found.into_iter().map(Value::text).collect();
            Ok(Value::Optional((!found.is_empty()).then(|| Arc::new(Value::list(found)))))
        }
        _ => Err(EvalError::NoOverload),
    }
}

fn address(text: &str) -> Result<IpAddr, EvalError> {
    let quoted = || wheelhouse_meta::gotext::quote(text);
    match text.parse() {
        Ok(IpAddr::V6(v6)) if v6.to_ipv4_mapped().is_some() => Err(EvalError::other(format!("IPv4-mapped IPv6 address {} is not allowed", quoted()))),
        parsed => parsed.map_err(|_| EvalError::other(format!("IP Address {} parse error during conversion from string", quoted()))),
    }
}

fn network(text: &str) -> Result<Network, EvalError> {
    let parsed = || {
        let (ip, bits) = text.split_once('/')?;
        let digits = bits.bytes().all(|b| b.is_ascii_digit()) && (bits == "0" || !bits.starts_with('0'));
        let network = Network { address: address(ip).ok()?, bits: bits.parse().ok().filter(|_| digits)? };
        validation::network_address(network.address, network.bits).map(|_| network)
    };
    parsed().ok_or_else(|| EvalError::other(format!("network address parse error during conversion from string: {text}")))
}

impl Network {
    fn contains(self, ip: IpAddr) -> bool {
        validation::network_address(ip, self.bits) == Some(self.masked().address)
    }

    fn masked(self) -> Self {
        Self { address: validation::network_address(self.address, self.bits).unwrap_or(self.address), ..self }
    }
}

fn of_address<'a>(name: &str, ip: IpAddr) -> Outcome<'a> {
    let is_link_local = match ip {
        IpAddr::V4(v4) => v4.is_link_local(),
        IpAddr::V6(v6) => v6.is_unicast_link_local(),
    };
    let truth = match name {
        "family" => return Ok(Value::Int(if ip.is_ipv4() { 4 } else { 6 })),
        "isUnspecified" => ip.is_unspecified(),
        "isLoopback" => ip.is_loopback(),
        "isLinkLocalMulticast" => match ip {
            IpAddr::V4(v4) => v4.octets()[..3] == [224, 0, 0],
            IpAddr::V6(v6) => v6.segments()[0] & 0xff0f == 0xff02,
        },
        "isLinkLocalUnicast" => is_link_local,
        "isGlobalUnicast" => {
            let broadcast = matches!(ip, IpAddr::V4(v4) if v4.is_broadcast());
            !(ip.is_unspecified() || ip.is_loopback() || ip.is_multicast() || is_link_local || broadcast)
        }
        _ => return Err(EvalError::NoOverload),
    };
    Ok(Value::Bool(truth))
}

fn of_network<'a>(name: &str, of: Network, args: &[Value<'a>]) -> Outcome<'a> {
    match (name, args) {
        ("ip", []) => Ok(Value::Ip(of.address)),
        ("masked", []) => Ok(Value::Network(of.masked())),
        ("prefixLength", []) => Ok(Value::Int(of.bits.into())),
        ("containsIP", [Value::Ip(ip)]) => Ok(Value::Bool(of.contains(*ip))),
        ("containsIP", [text]) => Ok(Value::Bool(of.contains(address(text.str()?)?))),
        ("containsCIDR", [other]) => {
            let other = if let Value::Network(other) = other { *other } else { network(other.str()?)? };
            Ok(Value::Bool(other.bits >= of.bits && of.contains(other.address)))
        }
        _ => Err(EvalError::NoOverload),
    }
}

/// An absolute URL or an absolute path, as the library requires.
fn url(text: &str) -> Result<Url, EvalError> {
    Url::parse(text).map_err(|reason| EvalError::other(format!("URL parse error during conversion from string: {reason}")))
}

/// Whether a version may be written short, or with a `v`.
fn lenient(args: &[Value<'_>]) -> bool {
    matches!(args.get(1), Some(Value::Bool(true)))
}

fn version(text: &str, lenient: bool) -> Result<Version, EvalError> {
    Version::parse(text, lenient).map_err(EvalError::other)
}

const FORMATS: [&str; 13] = [
    "dns1123Label",
    "dns1123Subdomain",
    "dns1035Label",
    "qualifiedName",
    "dns1123LabelPrefix",
    "dns1123SubdomainPrefix",
    "dns1035LabelPrefix",
    "labelValue",
    "uri",
    "uuid",
    "byte",
    "date",
    "datetime",
];

/// What keeps a text from having a format.
fn faults(format: &str, text: &str) -> Vec<String> {
    // A prefix may end with a dash, which what follows it ends well.
    let prefix = || validation::mask_trailing_dash(text);
    let unless = |good: bool, why: &str| if good { Vec::new() } else { vec![why.to_owned()] };
    match format {
        "dns1123Label" => validation::dns1123_label(text),
        "dns1123Subdomain" => validation::dns1123_subdomain(text),
        "dns1035Label" => validation::dns1035_label(text),
        "qualifiedName" => validation::qualified_name(text),
        "dns1123LabelPrefix" => validation::dns1123_label(&prefix()),
        "dns1123SubdomainPrefix" => validation::dns1123_subdomain(&prefix()),
        "dns1035LabelPrefix" => validation::dns1035_label(&prefix()),
        "labelValue" => validation::label_value(text),
        "uri" => Url::validate(text).err().into_iter().collect(),
        "uuid" => unless(strfmt::is_valid(format, text), "does not match the UUID format"),
        "byte" => unless(strfmt::is_valid(format, text), "invalid base64"),
        _ => unless(strfmt::is_valid(format, text), &format!("invalid {format}")),
    }
}

#[cfg(test)]
mod tests {
    use crate::{Bindings, Budget, Program};

    #[test]
    fn libraries_answer() {
        let truths = [
            "isIP('1.2.3.4') && !isIP('1.2.3') && !isIP('01.2.3.4') && !isIP('::ffff:1.2.3.4')",
            "ip('fd00::1').family() == 6 && ip('127.0.0.1').isLoopback() && ip('8.8.8.8').isGlobalUnicast()",
            "ip.isCanonical('fd00::1') && !ip.isCanonical('FD00::1')",
            "cidr('10.0.0.0/8').containsIP('10.1.2.3') && !cidr('10.0.0.0/8').containsIP(ip('11.0.0.1'))",
            "cidr('10.0.0.0/8').containsCIDR('10.1.0.0/16') && cidr('10.1.2.3/8').masked().ip() == ip('10.0.0.0')",
            "isCIDR('10.0.0.0/8') && !isCIDR('10.0.0.0/33') && cidr('::/0').prefixLength() == 0",
            "url('https://example.com:80/path?a=1&a=2').getPort() == '80' && url('https://[::1]:80/p').getHostname() == '::1'",
            "url('https://u@example.com/p/q').getEscapedPath() == '/p/q' && url('/just/path').getHost() == ''",
            "url('https://x/?k=a&k=b').getQuery() == {'k': ['a', 'b']} && isURL('https://x') && !isURL('x') && !isURL('../p')",
            "semver('1.2.3').isLessThan(semver('1.10.0')) && semver('1.0.0-rc.1').isLessThan(semver('1.0.0'))",
            "isSemver('1.2.3-alpha+1') && !isSemver('v1.2') && semver('v1.2', true).minor() == 2",
            "!format.dns1123Label().validate('my-label').hasValue() && format.dns1123Label().validate('No!').hasValue()",
            "format.named('uuid').value().validate('123e4567-e89b-12d3-a456-426614174000') == optional.none()",
            "jsonpatch.escapeKey('k8s.io/my~label') == 'k8s.io~1my~0label'",
        ];
        for text in truths {
            let value = Program::compile(text).unwrap().run(&Bindings::default(), &mut Budget::new(Budget::EXPRESSION)).unwrap();
            assert_eq!(value.as_bool(), Some(true), "{text}");
            assert_eq!(
                crate::check::check(text, &crate::check::Environment::default()).map(|c| c.result.to_string()),
                Ok("bool".to_owned()),
                "{text}"
            );
        }
    }
}
