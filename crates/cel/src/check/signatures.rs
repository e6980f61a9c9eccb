//! The functions and operators that expressions may call, with the types that they take and give.
//!
//! A line is `name: arguments -> result`; a receiver stands before a dot. `A` and `B` are any type, the same one throughout a line.
//! Kubernetes' libraries: <https://kubernetes.io/docs/reference/using-api/cel/>.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use super::types::{Size, Type};

#[derive(Debug)]
pub struct Signature {
    pub receiver: bool,
    /// Parameters are unknowns from 0 on, which a call renames.
    pub arguments: Vec<Type>,
    pub result: Type,
}

/// Unknowns that a signature may have.
pub const PARAMETERS: usize = 2;

const TABLE: &str = "
!_: bool -> bool
-_: int -> int
-_: double -> double
_==_: A, A -> bool
_!=_: A, A -> bool
_+_: int, int -> int
_+_: uint, uint -> uint
_+_: double, double -> double
_+_: string, string -> string
_+_: bytes, bytes -> bytes
_+_: list(A), list(A) -> list(A)
_+_: timestamp, duration -> timestamp
_+_: duration, timestamp -> timestamp
_+_: duration, duration -> duration
_-_: int, int -> int
_-_: uint, uint -> uint
_-_: double, double -> double
_-_: timestamp, timestamp -> duration
_-_: timestamp, duration -> timestamp
_-_: duration, duration -> duration
_*_: int, int -> int
_*_: uint, uint -> uint
_*_: double, double -> double
_/_: int, int -> int
_/_: uint, uint -> uint
_/_: double, double -> double
_%_: int, int -> int
_%_: uint, uint -> uint
@in: A, list(A) -> bool
@in: A, map(A, B) -> bool
_[_]: list(A), int -> A
_[_]: map(A, B), A -> B
_[_]: optional(list(A)), int -> optional(A)
_[_]: optional(map(A, B)), A -> optional(B)
_[?_]: list(A), int -> optional(A)
_[?_]: map(A, B), A -> optional(B)
_[?_]: optional(list(A)), int -> optional(A)
_[?_]: optional(map(A, B)), A -> optional(B)
_?_:_: bool, A, A -> A
size: string -> int
size: bytes -> int
size: list(A) -> int
size: map(A, B) -> int
size: string. -> int
size: bytes. -> int
size: list(A). -> int
size: map(A, B). -> int
type: A -> type
dyn: A -> dyn
matches: string, string -> bool
matches: string. string -> bool
contains: string. string -> bool
startsWith: string. string -> bool
endsWith: string. string -> bool
charAt: string. int -> string
indexOf: string. string -> int
indexOf: string. string, int -> int
lastIndexOf: string. string -> int
lastIndexOf: string. string, int -> int
lowerAscii: string. -> string
upperAscii: string. -> string
trim: string. -> string
reverse: string. -> string
replace: string. string, string -> string
replace: string. string, string, int -> string
split: string. string -> list(string)
split: string. string, int -> list(string)
substring: string. int -> string
substring: string. int, int -> string
format: string. list(dyn) -> string
strings.quote: string -> string
find: string. string -> string
findAll: string. string -> list(string)
findAll: string. string, int -> list(string)
sum: list(int). -> int
sum: list(uint). -> uint
sum: list(double). -> double
sum: list(duration). -> duration
slice: list(A). int, int -> list(A)
flatten: list(list(A)). -> list(A)
flatten: list(dyn). int -> list(dyn)
reverse: list(A). -> list(A)
distinct: list(A). -> list(A)
lists.range: int -> list(int)
first: list(A). -> optional(A)
last: list(A). -> optional(A)
unwrapOpt: list(optional(A)). -> list(A)
optional.unwrap: list(optional(A)) -> list(A)
indexOf: list(A). A -> int
lastIndexOf: list(A). A -> int
join: list(string). -> string
join: list(string). string -> string
sets.contains: list(A), list(A) -> bool
sets.equivalent: list(A), list(A) -> bool
sets.intersects: list(A), list(A) -> bool
optional.of: A -> optional(A)
optional.ofNonZeroValue: A -> optional(A)
optional.none: -> optional(A)
hasValue: optional(A). -> bool
value: optional(A). -> A
or: optional(A). optional(A) -> optional(A)
orValue: optional(A). A -> A
bool: bool -> bool
bool: string -> bool
int: int -> int
int: uint -> int
int: double -> int
int: string -> int
int: timestamp -> int
int: duration -> int
uint: uint -> uint
uint: int -> uint
uint: double -> uint
uint: string -> uint
double: double -> double
double: int -> double
double: uint -> double
double: string -> double
string: string -> string
string: bool -> string
string: int -> string
string: uint -> string
string: double -> string
string: bytes -> string
string: timestamp -> string
string: duration -> string
string: net.IP -> string
string: net.CIDR -> string
bytes: bytes -> bytes
bytes: string -> bytes
timestamp: timestamp -> timestamp
timestamp: string -> timestamp
timestamp: int -> timestamp
duration: duration -> duration
duration: string -> duration
getFullYear: timestamp. -> int
getMonth: timestamp. -> int
getDate: timestamp. -> int
getDayOfMonth: timestamp. -> int
getDayOfWeek: timestamp. -> int
getDayOfYear: timestamp. -> int
getHours: timestamp. -> int
getMinutes: timestamp. -> int
getSeconds: timestamp. -> int
getMilliseconds: timestamp. -> int
getFullYear: timestamp. string -> int
getMonth: timestamp. string -> int
getDate: timestamp. string -> int
getDayOfMonth: timestamp. string -> int
getDayOfWeek: timestamp. string -> int
getDayOfYear: timestamp. string -> int
getHours: timestamp. string -> int
getMinutes: timestamp. string -> int
getSeconds: timestamp. string -> int
getMilliseconds: timestamp. string -> int
getHours: duration. -> int
getMinutes: duration. -> int
getSeconds: duration. -> int
getMilliseconds: duration. -> int
quantity: string -> kubernetes.Quantity
isQuantity: string -> bool
sign: kubernetes.Quantity -> int
sign: kubernetes.Quantity. -> int
isInteger: kubernetes.Quantity. -> bool
asInteger: kubernetes.Quantity. -> int
asApproximateFloat: kubernetes.Quantity. -> double
isGreaterThan: kubernetes.Quantity. kubernetes.Quantity -> bool
isLessThan: kubernetes.Quantity. kubernetes.Quantity -> bool
compareTo: kubernetes.Quantity. kubernetes.Quantity -> int
add: kubernetes.Quantity. kubernetes.Quantity -> kubernetes.Quantity
add: kubernetes.Quantity. int -> kubernetes.Quantity
sub: kubernetes.Quantity. kubernetes.Quantity -> kubernetes.Quantity
sub: kubernetes.Quantity. int -> kubernetes.Quantity
url: string -> kubernetes.URL
isURL: string -> bool
getScheme: kubernetes.URL. -> string
getHost: kubernetes.URL. -> string
getHostname: kubernetes.URL. -> string
getPort: kubernetes.URL. -> string
getEscapedPath: kubernetes.URL. -> string
getQuery: kubernetes.URL. -> map(string, list(string))
ip: string -> net.IP
isIP: string -> bool
ip.isCanonical: string -> bool
family: net.IP. -> int
isUnspecified: net.IP. -> bool
isLoopback: net.IP. -> bool
isLinkLocalMulticast: net.IP. -> bool
isLinkLocalUnicast: net.IP. -> bool
isGlobalUnicast: net.IP. -> bool
cidr: string -> net.CIDR
isCIDR: string -> bool
containsIP: net.CIDR. string -> bool
containsIP: net.CIDR. net.IP -> bool
containsCIDR: net.CIDR. string -> bool
containsCIDR: net.CIDR. net.CIDR -> bool
ip: net.CIDR. -> net.IP
masked: net.CIDR. -> net.CIDR
prefixLength: net.CIDR. -> int
semver: string -> kubernetes.Semver
semver: string, bool -> kubernetes.Semver
isSemver: string -> bool
isSemver: string, bool -> bool
major: kubernetes.Semver. -> int
minor: kubernetes.Semver. -> int
patch: kubernetes.Semver. -> int
isGreaterThan: kubernetes.Semver. kubernetes.Semver -> bool
isLessThan: kubernetes.Semver. kubernetes.Semver -> bool
compareTo: kubernetes.Semver. kubernetes.Semver -> int
format.named: string -> optional(kubernetes.NamedFormat)
format.dns1123Label: -> kubernetes.NamedFormat
format.dns1123Subdomain: -> kubernetes.NamedFormat
format.dns1035Label: -> kubernetes.NamedFormat
format.qualifiedName: -> kubernetes.NamedFormat
format.dns1123LabelPrefix: -> kubernetes.NamedFormat
format.dns1123SubdomainPrefix: -> kubernetes.NamedFormat
format.dns1035LabelPrefix: -> kubernetes.NamedFormat
format.labelValue: -> kubernetes.NamedFormat
format.uri: -> kubernetes.NamedFormat
format.uuid: -> kubernetes.NamedFormat
format.byte: -> kubernetes.NamedFormat
format.date: -> kubernetes.NamedFormat
format.datetime: -> kubernetes.NamedFormat
validate: kubernetes.NamedFormat. string -> optional(list(string))
path: kubernetes.authorization.Authorizer. string -> kubernetes.authorization.PathCheck
group: kubernetes.authorization.Authorizer. string -> kubernetes.authorization.GroupCheck
serviceAccount: kubernetes.authorization.Authorizer. string, string -> kubernetes.authorization.Authorizer
resource: kubernetes.authorization.GroupCheck. string -> kubernetes.authorization.ResourceCheck
subresource: kubernetes.authorization.ResourceCheck. string -> kubernetes.authorization.ResourceCheck
namespace: kubernetes.authorization.ResourceCheck. string -> kubernetes.authorization.ResourceCheck
name: kubernetes.authorization.ResourceCheck. string -> kubernetes.authorization.ResourceCheck
fieldSelector: kubernetes.authorization.ResourceCheck. string -> kubernetes.authorization.ResourceCheck
labelSelector: kubernetes.authorization.ResourceCheck. string -> kubernetes.authorization.ResourceCheck
check: kubernetes.authorization.PathCheck. string -> kubernetes.authorization.Decision
check: kubernetes.authorization.ResourceCheck. string -> kubernetes.authorization.Decision
errored: kubernetes.authorization.Decision. -> bool
error: kubernetes.authorization.Decision. -> string
allowed: kubernetes.authorization.Decision. -> bool
reason: kubernetes.authorization.Decision. -> string
jsonpatch.escapeKey: string -> string
";

/// What can be put in order.
const ORDERED: [&str; 7] = ["int", "uint", "double", "string", "bytes", "bool", "timestamp"];
const NUMBERS: [&str; 3] = ["int", "uint", "double"];
const COMPARISONS: [&str; 4] = ["_<_", "_<=_", "_>_", "_>=_"];

/// The signatures of a name; empty if there is no such function.
pub fn of(name: &str) -> &'static [Signature] {
    static ALL: OnceLock<HashMap<&'static str, Vec<Signature>>> = OnceLock::new();
    ALL.get_or_init(read).get(name).map(Vec::as_slice).unwrap_or_default()
}

pub fn read() -> HashMap<&'static str, Vec<Signature>> {
    let mut all: HashMap<&'static str, Vec<Signature>> = HashMap::new();
    for line in TABLE.lines().filter(|line| !line.is_empty()) {
        let (name, rest) = line.split_once(": ").expect("a line of the table has a name");
        let (arguments, result) = rest.split_once("-> ").expect("a line of the table has a result");
        let (target, arguments) = match arguments.split_once(". ") {
            Some((target, rest)) => (Some(target), rest),
            None => (None, arguments),
        };
        let arguments = target.into_iter().chain(parts(arguments)).map(type_of).collect();
        all.entry(name).or_default().push(Signature { receiver: target.is_some(), arguments, result: type_of(result) });
    }
    for name in COMPARISONS {
        let same = ORDERED.iter().chain(["duration"].iter()).map(|of| (*of, *of));
        let mixed = NUMBERS.iter().flat_map(|a| NUMBERS.iter().filter(move |b| a != *b).map(move |b| (*a, *b)));
        let signatures = same.chain(mixed).map(|(a, b)| Signature { receiver: false, arguments: vec![type_of(a), type_of(b)], result: Type::Bool });
        all.entry(name).or_default().extend(signatures);
    }
    for element in ORDERED.into_iter().chain(["duration", "kubernetes.Quantity"]).map(type_of) {
        let list = Type::list(element.clone());
        let sort = (!matches!(element, Type::Named(_))).then(|| ("sort", list.clone()));
        for (name, result) in [("isSorted", Type::Bool), ("min", element.clone()), ("max", element)].into_iter().chain(sort) {
            all.entry(name).or_default().push(Signature { receiver: true, arguments: vec![list.clone()], result });
        }
    }
    all
}

/// The parts of a list, whose commas inside brackets part nothing.
fn parts(text: &'static str) -> Vec<&'static str> {
    let (mut found, mut depth, mut from) = (Vec::new(), 0, 0);
    for (at, c) in text.char_indices() {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            ',' if depth == 0 => {
                found.push(&text[from..at]);
                from = at + 1;
            }
            _ => {}
        }
    }
    found.push(&text[from..]);
    found.into_iter().map(str::trim).filter(|part| !part.is_empty()).collect()
}

fn type_of(text: &'static str) -> Type {
    let text = text.trim();
    if let Some((outer, inner)) = text.strip_suffix(')').and_then(|text| text.split_once('(')) {
        let inner: Vec<Arc<Type>> = parts(inner).into_iter().map(|part| Arc::new(type_of(part))).collect();
        return match (outer, inner.as_slice()) {
            ("list", [of]) => Type::List(of.clone(), Size::UNKNOWN),
            ("map", [key, value]) => Type::Map(key.clone(), value.clone(), Size::UNKNOWN),
            ("optional", [of]) => Type::Optional(of.clone()),
            _ => unreachable!("the table knows lists, maps and optionals"),
        };
    }
    match text {
        "A" => Type::Var(0),
        "B" => Type::Var(1),
        "dyn" => Type::Dyn,
        "bool" => Type::Bool,
        "int" => Type::Int,
        "uint" => Type::Uint,
        "double" => Type::Double,
        "timestamp" => Type::Timestamp,
        "duration" => Type::Duration,
        "string" => Type::STRING,
        "bytes" => Type::Bytes(Size::UNKNOWN),
        "type" => Type::Kind,
        name => Type::Named(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_reads() {
        assert_eq!(of("matches").len(), 2);
        assert!(of("matches")[1].receiver && of("matches")[1].arguments.len() == 2);
        assert_eq!(of("getQuery")[0].result.to_string(), "map(string, list(string))");
        assert!(of("optional.none")[0].arguments.is_empty());
        assert_eq!(of("_<_").len(), 14);
        assert!(of("nofunction").is_empty());
    }
}
