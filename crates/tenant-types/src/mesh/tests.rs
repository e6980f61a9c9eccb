use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_base::cidr;

use super::PodEncryption::{Off, Preferred, Required};
use super::*;

/// Node `number` is younger than those before it, and has the pod CIDR of that number. `patch` changes it.
fn node(number: u8, name: &str, site: &str, address: &str, patch: Value) -> MeshNode {
    let mut object = json!({
        "metadata": {
            "name": name, "creationTimestamp": format!("2027-01-01T00:00:{number:02}Z"), "labels": {SITE: site},
            "annotations": {KEY: STANDARD.encode([number + 1; 32])},
        },
        "spec": {"podCIDR": format!("10.244.{number}.0/24")},
        "status": {"addresses": [{"type": "InternalIP", "address": address}]},
    });
    wheelhouse_meta::patch::merge_value(&mut object, patch);
    MeshNode::of(&serde_json::from_value(object).unwrap())
}

fn relay() -> Value {
    json!({"metadata": {"labels": {RELAY: "true"}}})
}

fn annotated(key: &str, value: impl Into<Value>) -> Value {
    json!({"metadata": {"annotations": {key: value.into()}}})
}

fn mesh(encryption: PodEncryption, nodes: &[MeshNode]) -> Mesh<'_> {
    Mesh::new(encryption, nodes, &[cidr::parse("10.244.0.0/16").unwrap()])
}

fn at(endpoint: &str) -> SocketAddr {
    endpoint.parse().unwrap()
}

#[test]
fn sites_endpoints_and_relays_decide_the_path() {
    let nodes = [
        node(0, "cloud", "cloud", "203.0.113.7", relay()),
        node(1, "till-1", "store", "192.168.1.10", json!({})),
        node(2, "till-2", "store", "192.168.1.11", annotated(PORT, "51821")),
        node(3, "kiosk", "mall", "192.168.1.10", json!({})),
        node(4, "forwarded", "office", "10.0.0.4", annotated(ENDPOINT, " 198.51.100.4:4000 ")),
    ];
    let mesh = mesh(Required, &nodes);
    let paths = [0, 2, 3, 4].map(|peer| mesh.path(&nodes[1], &nodes[peer]));
    let expected = [
        Path::Dials(at("203.0.113.7:51820")),
        Path::Inside(at("192.168.1.11:51821")),
        Path::Relayed(&nodes[0]),
        Path::Dials(at("198.51.100.4:4000")),
    ];
    assert_eq!(paths, expected);
    assert_eq!(mesh.path(&nodes[0], &nodes[1]), Path::IsDialled(at("203.0.113.7:51820")));
}

#[test]
fn the_next_relay_takes_over_from_one_that_is_down_or_out_of_reach() {
    let down = json!({"metadata": {"labels": {RELAY: "true"}}, "spec": {"taints": [{"key": "node.kubernetes.io/unreachable"}]}});
    let nodes = [
        node(0, "till", "store", "192.168.1.10", json!({})),
        node(1, "kiosk", "mall", "100.64.0.1", json!({})),
        node(2, "a-down", "cloud", "203.0.113.1", down),
        node(3, "b-behind-nat", "office", "10.0.0.1", relay()),
        node(4, "c", "cloud", "203.0.113.3", relay()),
    ];
    let path = |count: usize| mesh(Required, &nodes[..count]).path(&nodes[0], &nodes[1]);
    assert_eq!([5, 4, 2].map(path), [Path::Relayed(&nodes[4]), Path::Relayed(&nodes[2]), Path::LastResort(at("100.64.0.1:51820"))]);
}

#[test]
fn a_node_without_a_key_is_reached_in_plain_text_unless_encryption_is_required() {
    let nodes = [node(0, "new", "", "10.0.0.1", json!({})), node(1, "old", "", "10.0.0.2", annotated(KEY, Value::Null))];
    for (encryption, expected) in [(Off, Path::Plain), (Preferred, Path::Plain), (Required, Path::None)] {
        let mesh = mesh(encryption, &nodes);
        assert_eq!([mesh.path(&nodes[0], &nodes[1]), mesh.path(&nodes[1], &nodes[0])], [expected; 2]);
    }
    assert!(mesh(Required, &nodes).advice(&nodes[0], &nodes[1], Path::None).starts_with("the peer has no WireGuard key"));
}

#[test]
fn the_older_node_keeps_its_key_and_its_pod_cidr() {
    let with_cidr = |cidr: &str| json!({"spec": {"podCIDR": cidr}});
    let nodes = [
        node(1, "z-older", "", "10.0.0.1", json!({})),
        node(2, "same-key", "", "10.0.0.2", annotated(KEY, STANDARD.encode([2; 32]))),
        node(3, "inside", "", "10.0.0.3", with_cidr("10.244.1.128/25")),
        node(4, "around", "", "10.0.0.4", with_cidr("0.0.0.0/0")),
        node(5, "lan", "", "10.0.0.5", with_cidr("10.0.0.0/24")),
    ];
    let mesh = mesh(Preferred, &nodes);
    let expected = [
        None,
        Some(Exclusion::KeyOf(&nodes[0])),
        Some(Exclusion::PodCidrOf(&nodes[0])),
        Some(Exclusion::PodCidrOf(&nodes[1])),
        Some(Exclusion::OutsidePodRanges(cidr::parse("10.0.0.0/24").unwrap())),
    ];
    assert_eq!(nodes.each_ref().map(|node| mesh.exclusion(node)), expected);
    assert_eq!(mesh.path(&nodes[0], &nodes[2]), Path::None);
}

#[test]
fn an_invalid_annotation_is_named_and_ignored() {
    let plain = node(0, "a", "", "203.0.113.1", json!({}));
    let endpoints = [
        "203.0.113.9",
        "example.org:51820",
        "203.0.113.9:0",
        "127.0.0.1:1",
        "224.0.0.1:1",
        "[fe80::1%2]:1",
        "[::ffff:127.0.0.1]:1",
        "1.2.3.4:5\n[Peer]",
    ];
    for (key, value) in endpoints.map(|value| (ENDPOINT, value)).into_iter().chain([(PORT, "0"), (PORT, "70000")]) {
        let wrong = node(0, "a", "", "203.0.113.1", annotated(key, value));
        assert!(matches!(&wrong.mistakes[..], [mistake] if mistake.contains(key) && !mistake.contains('\n')), "{value}");
        assert_eq!(MeshNode { mistakes: Vec::new(), ..wrong }, plain);
    }
    for key in [STANDARD.encode([1; 31]), STANDARD.encode([0; 32]), "x".repeat(100_000)] {
        let wrong = node(0, "a", "", "203.0.113.1", annotated(KEY, key));
        assert!(wrong.key.is_none() && wrong.mistakes[0].len() < 200);
    }
}

#[test]
fn both_ends_of_every_pair_and_its_relay_agree() {
    let addresses = ["10.0.0.1", "203.0.113.1", "fd00::1", "2001:db8::1"];
    let patches = [json!({}), relay(), annotated(ENDPOINT, "198.51.100.1:1"), annotated(ENDPOINT, "[2001:db8::9]:1"), annotated(KEY, Value::Null)];
    let shapes = ["", "x", "y"].into_iter().flat_map(|site| addresses.map(|address| (site, address)));
    let shapes = shapes.flat_map(|shape| patches.iter().map(move |patch| (shape, patch.clone())));
    let nodes: Vec<MeshNode> =
        (0..).zip(shapes).map(|(number, ((site, address), patch))| node(number, &format!("n{number}"), site, address, patch)).collect();
    let mesh = mesh(Required, &nodes);
    let is_direct = |path| matches!(path, Path::Inside(_) | Path::Dials(_) | Path::IsDialled(_));
    for (index, a) in nodes.iter().enumerate() {
        for b in &nodes[..index] {
            match (mesh.path(a, b), mesh.path(b, a)) {
                (Path::Relayed(relay), Path::Relayed(other)) => {
                    assert!(relay == other && is_direct(mesh.path(relay, a)) && is_direct(mesh.path(relay, b)))
                }
                (Path::Inside(_), Path::Inside(_)) | (Path::Dials(_), Path::Dials(_)) | (Path::None, Path::None) => {}
                (Path::LastResort(_), Path::LastResort(_)) => {}
                (Path::Dials(to), Path::IsDialled(own)) | (Path::IsDialled(own), Path::Dials(to)) => assert_eq!(to, own),
                paths => panic!("{a:?} and {b:?} have {paths:?}"),
            }
        }
    }
}
