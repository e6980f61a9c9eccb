//! The command line as an owner and a CI job use it, on a service that got its settings from the flags of `wheelhouse up`.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use wheelhouse_tests::identity::{Account, Company, Provider, Reply, SOON};
use wheelhouse_tests::{Options, Ran, Service, Tenant, free_port, until};

const JOB: &str = "github:repo:acme/shop:pull_request";

#[test]
fn an_owner_admits_a_ci_job_with_the_command_line_alone() {
    let provider = Provider::start();
    let issuer = format!("127.0.0.1:{}", free_port());
    let mut service = Service::stopped(Options::default());
    service.up_with(&["--egress-allow", provider.address(), "--issuer-listen", &issuer]);
    let company = Company { service, provider };
    let account = company.sign_up("acme");
    let job = company.service.visitor("job");
    account.cluster("pr-1");

    the_preset_refuses_another_owner(&company, &account);
    a_job_logs_in_with_githubs_token(&company, &account, &job);
    the_kubeconfig_outlasts_logins(&company, &account, &job);
    a_key_from_the_environment_never_falls_back_to_the_profile(&account.tenant);
    a_job_renews_its_login(&company, &account, &job);
    the_plugin_follows_its_caller(&account);
    the_console_asks_for_no_certificate(&account);
    up_serves_the_issuer(&account, &issuer);
    the_address_list_is_set_and_removed(&account.tenant);
    events_wait_for_a_cluster_that_resumes(&account.tenant);
    a_removed_member_is_refused(&company, &account, &job);
    a_group_admits_every_job_of_a_repository(&company);
    a_namesake_gets_its_own_token(&account.tenant);
}

/// Runs a command with more variables.
fn run_with(tenant: &Tenant, line: &str, variables: &[(&str, &str)]) -> Ran {
    let mut command = tenant.command(&line.split(' ').collect::<Vec<_>>());
    Ran::of(command.env_remove("ACTIONS_ID_TOKEN_REQUEST_URL").envs(variables.iter().copied()))
}

/// Writes a file next to the tenant's configuration, and returns its path.
fn file(tenant: &Tenant, name: &str, content: &str) -> String {
    let path = tenant.config().join(name);
    fs::write(&path, content).expect("the file is written");
    path.display().to_string()
}

fn job_token(company: &Company, account: &Account, owner_id: &str) -> String {
    company.provider.sign(&json!({"aud": account.audience, "sub": "repo:acme/shop:pull_request", "repository_owner_id": owner_id}))
}

fn log_in(company: &Company, account: &Account, job: &Tenant) -> Ran {
    let line = format!("login --account {} --provider github -o json", account.id);
    run_with(job, &line, &[("WHEELHOUSE_ID_TOKEN", format!("{}\r\n", job_token(company, account, "42")).as_str())])
}

fn the_preset_refuses_another_owner(company: &Company, account: &Account) {
    let owner = &account.tenant;
    let settings = file(owner, "github.json", &json!({"issuer": {"certificateAuthority": company.provider.ca()}}).to_string());
    let added = owner.cli(&format!("provider add github --github-owner-id 42 --url {} -f {settings} -o json", company.provider.url())).json();
    assert_eq!(added["issuer"]["audiences"], json!([account.audience]));
    owner.cli(&format!("member add --user {JOB} --role admin --cluster pr-*")).ok();
    let test = |owner_id: &str| {
        let token = fs::File::open(file(owner, "token", &format!("\u{feff}{}\r\n", job_token(company, account, owner_id)))).expect("the token");
        Ran::of(owner.command(&["provider", "test", "github"]).stdin(token))
    };
    let accepted = test("42").ok();
    assert!(accepted.contains(JOB) && accepted.contains("admin on pr-*"), "{accepted}");
    let refused = test("43");
    assert!(refused.code == 1 && refused.err.contains("claimValidationRules[0]"), "{refused:?}");
}

/// The test's provider also stands in for the runner's token service.
fn a_job_logs_in_with_githubs_token(company: &Company, account: &Account, job: &Tenant) {
    let line = format!("login --account {} --provider github -o json", account.id);
    let missing = run_with(job, &line, &[]);
    assert!(missing.code == 2 && missing.err.contains("id-token: write") && missing.err.contains(&account.audience), "{missing:?}");

    company.provider.reply("/idtoken", Reply::Json(json!({"value": job_token(company, account, "42")})));
    let url = format!("{}/idtoken?api-version=2.0", company.provider.url());
    let roots = file(job, "roots.crt", company.provider.ca());
    let runner = [("ACTIONS_ID_TOKEN_REQUEST_URL", url.as_str()), ("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "runner"), ("SSL_CERT_FILE", roots.as_str())];
    let login = run_with(job, &line, &runner).json();
    assert_eq!([&login["user"], &login["profile"]], [JOB, "acme-login"]);
    assert_eq!(job.cli("whoami -o json").json()["grants"], json!([{"role": "admin", "clusters": ["pr-*"]}]));
    job.cli("cluster events pr-1").ok();
    assert_eq!(job.cli("cluster kubeconfig pr-1 --certificate").code, 4);
}

fn the_kubeconfig_outlasts_logins(company: &Company, account: &Account, job: &Tenant) {
    let kubectl = job.kubectl_with("pr-1", &[]);
    let name = || kubectl.run(&["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"]);
    assert!(!kubectl.kubeconfig().contains("whr_"));
    assert_eq!(name().ok(), JOB);

    let token = |flags: &str| job.cli(&format!("cluster token pr-1 -o name{flags}")).ok();
    let first = token("");
    assert_eq!(token(""), first, "it is cached");
    assert_ne!(token(" --refresh"), first);

    account.tenant.cli(&format!("api-key revoke --user {JOB}")).ok();
    let revoked = until("the login is refused", SOON, || Some(job.cli("cluster list")).filter(|ran| ran.code == 4));
    assert!(revoked.err.contains(&format!("wheelhouse login --account {}", account.id)), "{revoked:?}");
    // The first replaces a revoked login, and the second a valid one.
    for _ in 0..2 {
        assert_eq!(log_in(company, account, job).json()["profile"], "acme-login");
    }
    job.cli("profile use local").ok();
    assert_eq!(name().ok(), JOB);

    job.cli("profile use acme-login").ok();
    let key = job.cli("whoami -o json").json()["keyId"].clone();
    job.cli("logout").ok();
    let keys = account.tenant.cli("api-key list -o json").json();
    assert!(keys["items"].as_array().expect("a list").iter().all(|listed| listed["id"] != key), "logging out revokes the login: {keys}");
    assert_ne!(name().code, 0);
}

fn a_key_from_the_environment_never_falls_back_to_the_profile(owner: &Tenant) {
    let key = owner.cli("api-key create --role viewer --cluster pr-* --ttl 1h").ok();
    let viewer = [("WHEELHOUSE_API_KEY", key.trim())];
    let kubeconfig = run_with(owner, "cluster kubeconfig pr-1", &viewer).ok();
    assert!(!kubeconfig.contains(key.trim()) && kubeconfig.contains("--key-from-env"), "{kubeconfig}");
    assert_eq!(owner.cli("cluster token pr-1 --key-from-env").code, 4);
    assert_eq!(run_with(owner, "cluster token pr-1 --key-from-env", &viewer).json()["kind"], "ExecCredential");
    assert_eq!(run_with(owner, "cluster delete pr-1 --yes", &viewer).code, 4);
}

fn up_serves_the_issuer(account: &Account, listen: &str) {
    let url = account.tenant.cli("cluster issuer pr-1").ok();
    let path = url.trim().strip_prefix(&format!("https://{listen}")).expect("the issuer is below the listener");
    let mut verifier = account.api.anonymous();
    listen.clone_into(&mut verifier.address);
    let discovery = format!("{path}/.well-known/openid-configuration");
    let document = until("the issuer is published", SOON, || Some(verifier.get(discovery.as_str())).filter(|answer| answer.status == 200)).json();
    assert_eq!(document["issuer"], url.trim());
    assert_ne!(account.tenant.cli("cluster issuer pr-1 disable").ok(), url);
    assert_eq!(account.tenant.cli("cluster issuer pr-1 enable").ok(), url);
}

fn the_address_list_is_set_and_removed(owner: &Tenant) {
    let list = |words: &str| -> Value { owner.cli(&format!("cluster allow pr-1 -o json{words}")).json()["allowedAddresses"].clone() };
    assert_eq!(list(" 127.0.0.0/8 192.0.2.7"), json!(["127.0.0.0/8", "192.0.2.7"]));
    assert_eq!(list(""), json!(["127.0.0.0/8", "192.0.2.7"]));
    assert_eq!(list(" --all"), json!([]));
}

fn events_wait_for_a_cluster_that_resumes(owner: &Tenant) {
    owner.cli("cluster suspend pr-1").ok();
    until("the cluster has stopped", SOON, || owner.cli("cluster events pr-1").err.contains("cluster resume pr-1").then_some(()));
    owner.cli("cluster resume pr-1").ok();
    owner.cli("cluster events pr-1").ok();
}

fn a_removed_member_is_refused(company: &Company, account: &Account, job: &Tenant) {
    let owner = &account.tenant;
    let removed = owner.cli(&format!("member remove --user {JOB}"));
    assert!(removed.code == 0 && removed.err.contains("wheelhouse cluster audit"), "{removed:?}");
    assert_eq!(owner.cli(&format!("member remove --user {JOB}")).code, 3);
    until("the job cannot log in", SOON, || (log_in(company, account, job).code != 0).then_some(()));
    owner.cli("provider remove github").ok();
    assert_eq!(owner.cli("provider list -o json").json()["items"], json!([]));
}

fn a_job_renews_its_login(company: &Company, account: &Account, job: &Tenant) {
    log_in(company, account, job).ok();
    account.tenant.cli(&format!("api-key revoke --user {JOB}")).ok();
    assert_eq!(job.cli("cluster token pr-1").code, 4);
    run_with(job, "cluster token pr-1", &[("WHEELHOUSE_ID_TOKEN", job_token(company, account, "42").as_str())]).ok();
    job.cli("cluster list").ok();

    // A job of three hours on GitHub. A revocation gives the same 401 as the end of an hour.
    let (url, roots) = (format!("{}/idtoken", company.provider.url()), file(job, "roots.crt", company.provider.ca()));
    let runner = [("ACTIONS_ID_TOKEN_REQUEST_URL", url.as_str()), ("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "runner"), ("SSL_CERT_FILE", roots.as_str())];
    for line in ["cluster get pr-1", "cluster token pr-1 --refresh", "node-group list pr-1"] {
        account.tenant.cli(&format!("api-key revoke --user {JOB}")).ok();
        until("the login has ended", SOON, || (job.cli("cluster list").code == 4).then_some(()));
        run_with(job, line, &runner).ok();
    }
}

fn the_plugin_follows_its_caller(account: &Account) {
    let owner = &account.tenant;
    let beta = "client.authentication.k8s.io/v1beta1";
    let ask = |interactive: bool| {
        let info = json!({"apiVersion": beta, "spec": {"interactive": interactive, "cluster": {}}}).to_string();
        run_with(owner, "cluster token pr-1", &[("KUBERNETES_EXEC_INFO", info.as_str())]).json()
    };
    let first = ask(false);
    assert_eq!(first["apiVersion"], beta);
    assert_eq!(ask(true), first);
    assert_ne!(ask(true), first, "the same process asks again after a 401");

    let kubeconfig = owner.cli("cluster kubeconfig pr-1 --exec").ok();
    assert!(kubeconfig.contains("--key-from-profile"), "{kubeconfig}");
    let profile = kubeconfig.split([' ', '\n', '"', '\'']).find(|word| word.starts_with("--profile=")).expect("it names the profile");
    let key = owner.cli("api-key create --role viewer --cluster other").ok();
    let with_key = |flags: &str| run_with(owner, &format!("cluster token pr-1 {profile}{flags}"), &[("WHEELHOUSE_API_KEY", key.trim())]);
    with_key(" --key-from-profile").ok();
    let overridden = with_key("");
    assert!(overridden.code == 3 && overridden.err.contains("warning: WHEELHOUSE_API_KEY"), "{overridden:?}");
}

fn the_console_asks_for_no_certificate(account: &Account) {
    let said = Command::new("openssl").args(["s_client", "-msg", "-connect", &account.api.address]).output().expect("openssl runs");
    let handshake = String::from_utf8_lossy(&said.stdout);
    assert!(handshake.contains("ServerHello") && !handshake.contains("CertificateRequest"), "{handshake}");
}

fn a_group_admits_every_job_of_a_repository(company: &Company) {
    let github = ["repo:acme/shop:pull_request", "repo:acme@1/shop@7:pull_request"];
    let gitlab = ["project_path:acme/shop:ref_type:branch:ref:fix", "project_path:acme/shop:ref_type:branch:ref:feature/cart"];
    for (flag, owner, repository, detail, review, subjects) in [
        ("github-owner-id", "repository_owner_id", "repository_id", "event_name", "pull_request", github),
        ("gitlab-namespace-id", "namespace_id", "project_id", "pipeline_source", "merge_request_event", gitlab),
    ] {
        let account = company.sign_up(flag);
        let ca = file(&account.tenant, "ci.crt", company.provider.ca());
        account.tenant.cli(&format!("provider add ci --{flag} 1 --{flag} 2 --url {} --issuer-ca {ca}", company.provider.url())).ok();
        account.tenant.cli(&format!("member add --group ci:{repository}:7:{detail}:{review} --role viewer")).ok();
        assert!(account.tenant.cli("member add --user ci:ref:* --role viewer").err.contains("not a wildcard"));
        for subject in subjects {
            let status = |[id, number, event]: [&str; 3]| {
                let claims = json!({"aud": account.audience, "sub": subject, owner: id, repository: number, detail: event});
                account.exchange(&company.provider.sign(&claims)).status
            };
            let jobs = [["1", "7", review], ["2", "7", review], ["3", "7", review], ["1", "8", review], ["1", "7", "schedule"]];
            assert_eq!(jobs.map(status), [200, 200, 400, 400, 400], "{subject}");
        }
    }
}

#[test]
#[ignore = "makes 256 logins; a unit test covers the limit"]
fn all_jobs_of_the_largest_matrix_are_logged_in_together() {
    let company = Company::start();
    let account = company.account("acme");
    account.add_user("job", "viewer", &["*"]);
    let requests: Vec<_> = (0..256).map(|_| account.exchange_request(&account.id_token("job", &[]))).collect();
    let api = &account.api.anonymous();
    let logins: Vec<Value> = std::thread::scope(|scope| {
        let runners: Vec<_> = requests.chunks(16).map(|jobs| scope.spawn(move || api.send_all(jobs))).collect();
        runners.into_iter().flat_map(|runner| runner.join().unwrap()).map(|answer| answer.json()).collect()
    });
    assert_eq!(api.with_bearer(logins[0]["access_token"].as_str().unwrap()).get("/v1/clusters").status, 200);
    assert_eq!(account.api.get("/v1/credentials?user=acme:job").json()["items"].as_array().map(Vec::len), Some(256));
    let page = |query: &str| account.api.get(format!("/v1/credentials?user=acme:job&limit=200{query}")).json();
    let first = page("");
    let second = page(&format!("&continue={}", first["continue"].as_str().expect("a token")));
    assert_eq!([first, second].map(|page| page["items"].as_array().map(Vec::len)), [Some(200), Some(56)]);
}

fn a_namesake_gets_its_own_token(owner: &Tenant) {
    let before = owner.cli("cluster token pr-1 -o name").ok();
    owner.cli("cluster delete pr-1 --yes --wait").ok();
    assert_eq!(owner.cli("cluster create pr-1 --allow 127.0.0.1 --wait -o json").json()["allowedAddresses"], json!(["127.0.0.1"]));
    assert_ne!(owner.cli("cluster token pr-1 -o name").ok(), before);
}
