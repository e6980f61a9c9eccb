//! The previous release's tenant API enforces the roles of this build's keys and sessions.

use std::path::PathBuf;
use std::process::Command;

use wheelhouse_tests::identity::{Company, SOON, key_of};
use wheelhouse_tests::{Https, Request, Spawned, free_port, until};

use super::roles::signed_in;

#[test]
#[ignore = "needs an older build; run by `make upgrade-test`"]
fn rolling_upgrade_gives_a_viewer_no_more_rights_at_an_older_tenant_api() {
    let program =
        PathBuf::from(std::env::var_os("WHEELHOUSE_BASE_BIN").expect("WHEELHOUSE_BASE_BIN names the older programs")).join("wheelhouse-api");
    let company = Company::start();
    let account = company.account("first");
    account.add_user("alice", "viewer", &["*"]);

    let address = format!("127.0.0.1:{}", free_port());
    let files =
        "--kubeconfig=host-a/credentials/tenant-api.kubeconfig --operator-key=host-a/operator.key --tls-cert=api/tls.crt --tls-key=api/tls.key";
    let mut command = Command::new(program);
    let _older = Spawned(command.args(["--listen", &address]).args(files.split(' ')).current_dir(company.service.data()).spawn().expect("it starts"));
    let at_older = |caller: Https, path: &str| Https { address: address.clone(), ..caller }.get(path).status;
    until("the older tenant API accepts the owner's key", SOON, || (at_older(account.api.clone(), "/v1/clusters") == 200).then_some(()));
    assert_eq!(at_older(signed_in(&account.api), "/clusters"), 200, "an owner's session works at both");

    for viewer in [account.key("viewer", &["*"]), account.log_in("alice", &[])] {
        until("the older tenant API accepts the key", SOON, || (at_older(viewer.clone(), "/v1/clusters") == 200).then_some(()));
        let creation = Https { address: address.clone(), ..viewer.clone() }.send(&Request::new("POST", "/v1/clusters", r#"{"name": "refused"}"#));
        assert_eq!(creation.status, 403);
        for prefix in ["whk_", "whs_"] {
            assert_eq!(at_older(viewer.with_bearer(&key_of(&viewer).replacen("whr_", prefix, 1)), "/v1/clusters"), 401, "{prefix}");
        }
        let session = signed_in(&viewer);
        assert_eq!([session.get("/clusters").status, at_older(session, "/clusters")], [200; 2]);
    }
}
