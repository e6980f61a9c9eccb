//! Kubernetes' URL library, which follows Go's `net/url`.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::sync::Arc;

use wheelhouse_meta::gotext::quote;

use crate::Budget;
use crate::error::EvalError;
use crate::value::{Key, Value};

/// An absolute URL or an absolute path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Url {
    text: String,
    scheme: String,
    host: String,
    escaped_path: String,
    query: String,
}

impl Url {
    /// Checks a string as `url.ParseRequestURI` does.
    pub(crate) fn validate(text: &str) -> Result<(), String> {
        Self::split(text, true).map(drop).map_err(|reason| format!("parse {}: {reason}", quote(text)))
    }

    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        Self::validate(text)?;
        let (rest, fragment) = text.split_once('#').unwrap_or((text, ""));
        let url = unescape(fragment).and_then(|_| Self::split(rest, false)).map_err(|reason| format!("parse {}: {reason}", quote(text)))?;
        Ok(Self { text: [&url.scheme, &text[url.scheme.len()..]].concat(), ..url })
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.text
    }

    fn split(text: &str, is_request: bool) -> Result<Self, String> {
        match text {
            "" => return Err("empty url".to_owned()),
            "*" => return Ok(Self { escaped_path: text.to_owned(), ..Self::default() }),
            _ if text.contains(|c: char| c.is_ascii_control()) => return Err("net/url: invalid control character in URL".to_owned()),
            _ if text.starts_with(':') => return Err("missing protocol scheme".to_owned()),
            _ => {}
        }
        let is_scheme = |scheme: &str| scheme.starts_with(|c: char| c.is_ascii_alphabetic()) && consists_of(scheme, "+-.");
        let (scheme, rest) = text.split_once(':').filter(|(scheme, _)| is_scheme(scheme)).unwrap_or(("", text));
        let (mut path, query) = rest.split_once('?').unwrap_or((rest, ""));
        let mut url = Self { scheme: scheme.to_ascii_lowercase(), query: query.to_owned(), ..Self::default() };
        if !path.starts_with('/') {
            return if scheme.is_empty() { Err("invalid URI for request".to_owned()) } else { Ok(url) };
        }
        if let Some(rest) = path.strip_prefix("//").filter(|rest| !scheme.is_empty() || !is_request && !rest.starts_with('/')) {
            let end = rest.find('/').unwrap_or(rest.len());
            url.host = host(&rest[..end])?;
            path = &rest[end..];
        }
        url.escaped_path = escaped_path(path)?;
        Ok(url)
    }

    pub(crate) fn call<'a>(&self, name: &str, budget: &mut Budget) -> Result<Value<'a>, EvalError> {
        let (hostname, port) = self.host.rsplit_once(':').filter(|(_, port)| is_port(port)).unwrap_or((&self.host, ""));
        Ok(Value::text(match name {
            "getScheme" => self.scheme.as_str(),
            "getHost" => &self.host,
            "getHostname" => hostname.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')).unwrap_or(hostname),
            "getPort" => port,
            "getEscapedPath" => &self.escaped_path,
            "getQuery" => return self.parameters(budget),
            _ => return Err(EvalError::NoOverload),
        }))
    }

    /// Malformed parameters are skipped.
    fn parameters<'a>(&self, budget: &mut Budget) -> Result<Value<'a>, EvalError> {
        let decode = |text: &str| unescape(&text.replace('+', " ")).map(|bytes| Arc::<str>::from(String::from_utf8_lossy(&bytes)));
        let mut parameters: BTreeMap<Key, Vec<Value<'a>>> = BTreeMap::new();
        budget.work(self.query.len())?;
        for pair in self.query.split('&').filter(|pair| !pair.is_empty() && !pair.contains(';')) {
            budget.allocate(8 * size_of::<Value<'_>>() + pair.len())?;
            let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
            if let (Ok(key), Ok(value)) = (decode(key), decode(value)) {
                parameters.entry(Key::String(key)).or_default().push(Value::String(value));
            }
        }
        Ok(Value::Map(Arc::new(parameters.into_iter().map(|(key, values)| (key, Value::list(values))).collect())))
    }
}

fn is_allowed(c: char, punctuation: &str) -> bool {
    c.is_ascii_alphanumeric() || punctuation.contains(c)
}

fn consists_of(text: &str, punctuation: &str) -> bool {
    text.chars().all(|c| is_allowed(c, punctuation))
}

fn is_port(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The decoded host and port of an authority.
fn host(authority: &str) -> Result<String, String> {
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (name, port) = match host.strip_prefix('[') {
        Some(rest) => {
            let (literal, port) = rest.rsplit_once(']').ok_or("missing ']' in host")?;
            let address = literal.split_once("%25").map_or(literal, |(address, _zone)| address);
            address.parse::<Ipv6Addr>().map_err(|_| "invalid IP-literal")?;
            (address, port)
        }
        None => host.split_at(host.rfind(':').unwrap_or(host.len())),
    };
    if !port.is_empty() && !port.strip_prefix(':').is_some_and(is_port) {
        return Err(format!("invalid port {} after host", quote(port)));
    }
    if let Some(invalid) = host.chars().find(|c| c.is_ascii() && !is_allowed(*c, "-_.~!$&'()*+,;=:[]<>\"%")) {
        return Err(format!("invalid character {} in host name", quote(&invalid.to_string())));
    }
    let decoded = unescape(host)?;
    // Only bytes outside ASCII, and the percent sign, may be escaped.
    if let Some(code) = name.split('%').skip(1).filter_map(|rest| rest.get(..2)).find(|code| *code < "80" && *code != "25") {
        return Err(format!("invalid URL escape \"%{code}\""));
    }
    if !consists_of(user, "-._:~!$&'()*+,;=%@") {
        return Err("net/url: invalid userinfo".to_owned());
    }
    unescape(user)?;
    Ok(String::from_utf8_lossy(&decoded).into_owned())
}

/// Keeps a validly encoded path as it is, and encodes any other again.
fn escaped_path(path: &str) -> Result<String, String> {
    let decoded = unescape(path)?;
    if consists_of(path, "-_.~$&+,/:;=@!'()*[]%") {
        return Ok(path.to_owned());
    }
    let escape = |byte: u8| if is_allowed(byte.into(), "-_.~$&+,/:;=@") { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    Ok(decoded.into_iter().map(escape).collect())
}

fn unescape(mut rest: &str) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::with_capacity(rest.len());
    while let Some((plain, escape)) = rest.split_once('%') {
        let byte = escape.get(..2).filter(|code| !code.starts_with('+')).and_then(|code| u8::from_str_radix(code, 16).ok());
        bytes.extend(plain.bytes());
        bytes.push(byte.ok_or_else(|| format!("invalid URL escape {}", quote(&format!("%{escape:.2}"))))?);
        rest = &escape[2..];
    }
    bytes.extend(rest.bytes());
    Ok(bytes)
}
