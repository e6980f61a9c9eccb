//! Checks and evaluates expressions of each library.

use serde_json::{Value as Json, json};

use crate::authorization::{Authorizer, Question, Resource, Ruling};
use crate::check::{Environment, Type, check, signatures};
use crate::{Bindings, Budget, EvalError, Program, Value};

struct AllowAll;

impl Authorizer for AllowAll {
    fn decide(&self, _: &Question) -> Ruling {
        Ruling { allowed: true, reason: String::new() }
    }
}

fn environment() -> Environment {
    Environment::default().with("object", Type::Dyn).with("authorizer", Type::Named("kubernetes.authorization.Authorizer")).with_bind()
}

fn run(source: &str, object: &Json, budget: &mut Budget) -> Result<Json, String> {
    let bindings = Bindings::default().with("object", Value::json(object)).with("authorizer", Value::authorizer(&AllowAll, Resource::default()));
    let value = check(source, &environment())?.program.run(&bindings, budget).map_err(|error| error.to_string())?;
    Ok(value.to_json().unwrap_or_else(|| value.type_name().into()))
}

fn object() -> Json {
    json!({"name": "ab-cb", "list": ["b", "a", "b"], "labels": {"app": "web", "tier": "db"}, "empty": null})
}

fn eval(source: &str) -> Result<Json, String> {
    run(source, &object(), &mut Budget::new(Budget::EXPRESSION))
}

/// Each line is an expression that must be true.
fn assert_all(lines: &str) {
    for source in lines.lines() {
        assert_eq!(eval(source), Ok(json!(true)), "{source}");
    }
}

/// An expression of a type that is a valid argument of a function.
fn sample(of: &Type, function: &str) -> String {
    let source = match of {
        Type::List(element, _) => return format!("[{0}, {0}]", sample(element, function)),
        Type::Map(key, value, _) => return format!("{{{}: {}}}", sample(key, function), sample(value, function)),
        Type::Optional(inner) => return format!("optional.of({})", sample(inner, function)),
        Type::Int | Type::Dyn | Type::Var(_) => "1",
        Type::Uint => "1u",
        Type::Double => "1.5",
        Type::Bool => "true",
        Type::Bytes(_) => "b'a'",
        Type::Timestamp => "timestamp(0)",
        Type::Duration => "duration('1s')",
        Type::Kind => "int",
        Type::String(_) => match function {
            "format" => "'%d %d'",
            "timestamp" => "'2020-01-01T00:00:00Z'",
            "duration" => "'1s'",
            "url" => "'/a'",
            "ip" | "ip.isCanonical" | "containsIP" => "'::1'",
            "cidr" | "containsCIDR" => "'::/0'",
            "semver" => "'1.2.3'",
            getter if getter.starts_with("get") => "'Asia/Tokyo'",
            _ => "'1'",
        },
        other => match other.to_string().rsplit('.').next().unwrap() {
            "Quantity" => "quantity('1')",
            "URL" => "url('/a')",
            "IP" => "ip('::1')",
            "CIDR" => "cidr('::/0')",
            "Semver" => "semver('1.2.3')",
            "NamedFormat" => "format.uuid()",
            "Authorizer" => "authorizer",
            "PathCheck" => "authorizer.path('/')",
            "GroupCheck" => "authorizer.group('')",
            "ResourceCheck" => "authorizer.group('').resource('pods')",
            "Decision" => "authorizer.path('/').check('get')",
            unknown => panic!("no sample of type {unknown}"),
        },
    };
    source.to_owned()
}

#[test]
fn every_declared_overload_evaluates_to_its_declared_type() {
    for (name, overloads) in signatures::read() {
        for overload in overloads {
            let args: Vec<String> = overload.arguments.iter().map(|of| sample(of, name)).collect();
            let call = match name {
                "@in" => args.join(" in "),
                _ if name.contains('_') => args.iter().fold(name.to_owned(), |operator, arg| operator.replacen('_', &format!("({arg})"), 1)),
                _ if overload.receiver => format!("{}.{name}({})", args[0], args[1..].join(", ")),
                _ => format!("{name}({})", args.join(", ")),
            };
            assert_all(&format!("type({call}) == type({})", sample(&overload.result, "")));
        }
    }
}

#[test]
fn format_prints_as_version_2_of_the_string_extension() {
    assert_all(
        r#"'%s-%d'.format([object.name, 3]) == 'ab-cb-3'
        '%f %.0f %f'.format([1234567.891, 2.5, '-Infinity']) == '1,234,567.891000 2 -∞'
        '%.2e'.format([0.00012]) == '1.200000×10⁻⁰⁴'
        '%b %b %o %x %X %%'.format([-5, true, 8u, -255, 'hé']) == '-101 1 10 -ff 68C3A9 %'
        '%s'.format([[1.5, 'a', b'x', null, duration('1.5s')]]) == '[1.500000, "a", b"x", null, duration("1.5s")]'
        '%s'.format([{'b': int, 2: 3, 10: 1}]) == '{"b":int, 10:1, 2:3}'"#,
    );
}

#[test]
fn macros_bind_one_or_two_variables() {
    assert_all(
        "object.labels.all(k, v, object.labels[k] == v) && !object.labels.exists(k, v, k == v)
        object.list.existsOne(i, v, i > 0 && v == 'b') && !object.list.exists_one(i, v, v == 'b')
        object.list.transformList(i, v, i > 0, v + string(i)) == ['a1', 'b2']
        object.labels.transformMap(k, v, size(v)) == {'app': 3, 'tier': 2}
        object.labels.transformMapEntry(k, v, k == 'app', {v: k}) == {'web': 'app'}
        ['ccc', 'a', 'bb'].sortBy(x, -size(x)) == ['ccc', 'bb', 'a']
        ![0, 1].all(x, 1 / x == 5) && [0, 1].exists(x, 1 / x == 1)
        cel.bind(x, 2, cel.bind(x, x * x, x) + x) == 6",
    );
}

#[test]
fn optionals_chain_through_fields_and_indices() {
    assert_all(
        "object.?labels['app'].orValue('') == 'web' && object.?annotations['app'].orValue('') == ''
        object.?list[0] == optional.of('b') && !object.?list[9].hasValue() && !object.list[?-1].hasValue()
        object.?name.optMap(x, size(x)).value() == 5 && !object.?absent.optMap(x, 1 / 0).hasValue()
        object.?labels.optFlatMap(x, x.?app).value() == 'web' && has(object.?labels.app)
        has(object.empty) && !has(object.empty.field) && !object.empty.?field.hasValue()
        [?object.?absent, ?object.?name] == ['ab-cb'] && [object.?absent, object.?name].unwrapOpt() == ['ab-cb']
        [1, 2].last().value() == 2 && ![].first().hasValue()
        format.dns1123Label().validate('a') != null",
    );
}

#[test]
fn libraries_return_the_values_of_kubernetes() {
    assert_all(
        r#"object.list.sort() == ['a', 'b', 'b'] && object.list.distinct().reverse() == ['a', 'b']
        lists.range(4).slice(1, 3) == [1, 2] && [[[1]], [[2]]].flatten() == [[1], [2]] && [[[1]], [[2]]].flatten(2) == [1, 2]
        [1.0].filter(x, false).sum() + 1.5 == 1.5 && {1u: 2}[dyn(1.0)] == 2
        'añb-b'.lastIndexOf('b', 3) == 2 && 'ab'.indexOf('b', 9) == -1 && 'abc'.split('', 2) == ['a', 'bc']
        strings.quote('a\t"') == r'"a\t\""' && '\x41\101\u0041' == """AAA""" && size(b'\xff') == 1 // comment
        object.name.findAll('[a-z]', 2) == ['a', 'b'] && object.name.matches(r'^[\w-.]+$') && !'größe'.matches(r'^\w+$')
        string(1e6) == '1e+06' && string(123456.0) == '123456' && -9223372036854775808 < 0x0
        timestamp('2020-07-01T08:00:00Z').getHours('Europe/Berlin') == 10 && duration('2s').getMilliseconds() == 2000
        ['9999-12-31T23:59:59Z', '1960-07-01T10:00:00.5+02:00', '0001-01-01T00:00:00.1Z'].all(t, string(timestamp(t)) == t)
        sign(quantity('-1')) == -1 && quantity('1u').asApproximateFloat() < 0.00001 && !quantity('1e30').isInteger()
        url('https://h/a b/ü#f').getEscapedPath() == '/a%20b/%C3%BC' && url('/?x=1+2&y=%41#f').getQuery() == {'x': ['1 2'], 'y': ['A']}
        !['https://a b', '/%zz', 'http://[x]', 'http://%41'].exists(u, isURL(u))
        !isSemver('1.0.0-01') && !isSemver('1-a', true) && semver('1.0.0-a.2').isLessThan(semver('1.0.0-a.10'))
        type(ip('::1')) == net.IP && type(duration('1s')) == google.protobuf.Duration"#,
    );
}

#[test]
fn invalid_expressions_report_the_cause() {
    for (source, expected) in [
        ("'%d'.format(['a'])", "1:14: error during formatting: decimal clause can only be used on integers, was given string"),
        ("'%d'.format([1, 2])", "too many arguments supplied to string.format (expected 1, got 2)"),
        ("'%.99999999f'.format([1.0])", "error while parsing precision"),
        ("[1].all(i, i, true)", "1:12: duplicate variable name: i"),
        ("[[1]].isSorted()", "found no matching overload for 'isSorted' applied to 'list(list(int)).()'"),
        ("'a'.find('(')", "invalid find argument"),
        ("'é\\", "token recognition error"),
        ("9223372036854775808", "invalid int literal"),
        ("object.list.transformMapEntry(i, v, {v: i})", "insert failed: key b already exists"),
        ("object.list.slice(1, 9)", "cannot slice(1, 9), list is length 3"),
        ("[0.0 / 0.0, 1.0].sort()", "list elements must be comparable"),
        ("quantity('1.5').asInteger()", "cannot convert value to integer"),
        ("timestamp('9999-12-31T23:59:59Z') + duration('1s')", "timestamp overflow"),
    ] {
        let error = eval(source).unwrap_err();
        assert!(error.contains(expected), "{source}: {error}");
    }
}

#[test]
fn truncated_expressions_are_syntax_errors() {
    let source = r#"[-1.5e+3, 0x1Fu, .a.?b[?'é\u00e9'], b"\377", r'''é''', {?1: 2}, A.b{?`c-d`: !x ? 1 : 2}, has(a.b), l.all(k, v, k in v)]"#;
    assert!(Program::compile(source).is_ok());
    for (end, _) in source.char_indices() {
        assert!(Program::compile(&source[..end]).is_err(), "{}", &source[..end]);
    }
}

/// The costs are those of kube-apiserver 1.34.3.
#[test]
fn run_time_costs_equal_those_of_kubernetes() {
    for (source, cost) in [
        ("object.list.map(x, 1).size() + object.list.filter(x, false).size()", 15),
        ("object.list.existsOne(i, v, i == 1 && v != 'x')", 14),
        ("object.list.transformMapEntry(i, v, {i: v}).size()", 106),
        ("object.name in ['a', 'b'] || object.name in [] || object.name in {'a': 1}", 5),
        ("object.list.filter(x, x != 'a').exists(y, y.matches('a+'))", 48),
        ("object.name.split('-').all(x, x.size() > 0)", 16),
        ("object.?list[9].orValue('x')", 2),
        ("object.list.join('-')", 3),
        ("format.dns1123Label().validate(object.name) == null", 12),
    ] {
        let mut budget = Budget::new(Budget::EXPRESSION);
        run(source, &object(), &mut budget).unwrap();
        assert_eq!(Budget::EXPRESSION - budget.remaining(), cost, "{source}");
    }
}

#[test]
fn long_lists_and_expressions_fit_the_budget() {
    let numbers: Vec<u32> = (0..20_000).collect();
    let source = "object.map(x, x + 1).filter(x, x in [1, 2, 3] || x > 3).size()";
    assert_eq!(run(source, &json!(numbers), &mut Budget::new(Budget::EXPRESSION)), Ok(json!(20_000)));
    assert_all(&vec!["object.name != 'x'"; 2000].join(" && "));
}

#[test]
fn cheap_expressions_cannot_use_unbounded_time_or_memory() {
    let large = json!({"text": "a".repeat(100_000), "nested": [vec![0; 10_000]]});
    for source in [
        "lists.range(9223372036854775807)".to_owned(),
        "object.text.replace('', object.text)".to_owned(),
        "lists.range(3000).map(x, object.text)".to_owned(),
        "lists.range(3000).all(x, object.nested == object.nested)".to_owned(),
        format!("[object.text]{}", ".map(x, x + x)".repeat(40)),
        format!("[[1]]{}", ".map(x, x + x)".repeat(40)),
        format!("[1]{}", ".map(x, [x, x])".repeat(60)),
    ] {
        assert_eq!(run(&source, &large, &mut Budget::new(100_000)), Err(EvalError::Budget.to_string()), "{source}");
    }
    assert_eq!(eval(&format!("[1]{}", ".map(x, [[[[[[[[x]]]]]]]])".repeat(50))), Err(EvalError::TooDeep.to_string()));
    assert!(check(&format!("[1]{}", ".map(x, {x: x})".repeat(60)), &environment()).is_ok());
}

#[test]
fn stored_literals_outside_go_syntax_still_evaluate() {
    let source = "'ab'.matches('(?x) a b') && timestamp('1970-01-01 00:00:00Z') == timestamp(0)";
    assert!(check(source, &environment()).is_err());
    let value = Program::compile(source).unwrap().run(&Bindings::default(), &mut Budget::new(Budget::EXPRESSION));
    assert_eq!(value.unwrap().as_bool(), Some(true));
}

#[test]
fn deep_nesting_fits_the_stack_of_a_worker_thread() {
    let nest = |open: &str, close: &str, depth: usize| format!("{}true{}", open.repeat(depth), close.repeat(depth));
    let thread = std::thread::Builder::new().stack_size(1536 << 10).spawn(move || {
        assert_all(&nest("[1].all(x, ", ")", 130));
        assert_all(&nest("false ? false : ", "", 250));
        for (open, close) in [("[", "]"), ("{1: ", "}"), ("a.f(", ")"), ("(a || b && 1 < 1 + 1 * ", ")"), ("a ? ", " : b"), ("", ".a")] {
            assert!(eval(&nest(open, close, 2000)).unwrap_err().contains("recursion limit exceeded"), "{open}{close}");
        }
    });
    thread.unwrap().join().unwrap();
}
